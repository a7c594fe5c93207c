// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"strconv"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

// Prefixes of client settings that a connector overrides.
const (
	producerOverride = "producer.override."
	consumerOverride = "consumer.override."
)

// Producer returns the settings of the task's producer.
func (p *Plan) Producer() (kafka.Settings, error) {
	return p.clientSettings(p.Worker.Producer, producerOverride, p.clientID())
}

// Consumer returns the settings of a sink's consumer.
func (p *Plan) Consumer() (kafka.Settings, error) {
	return p.clientSettings(p.Worker.Consumer, consumerOverride, p.clientID())
}

// clientID returns client.id. By default it is the same for all tasks of a worker, so that they share connections.
func (p *Plan) clientID() map[string]string {
	return map[string]string{"client.id": cmp.Or(p.Worker.Common["client.id"], "connectd")}
}

// clientSettings returns the Kafka client settings for a role. Later ones win: those of the worker, those
// of the worker for the role, more, and the connector's overrides.
func (p *Plan) clientSettings(role map[string]string, override string, more map[string]string) (kafka.Settings, error) {
	props := maps.Clone(p.Worker.Common)
	if props == nil {
		props = map[string]string{}
	}
	maps.Copy(props, role)
	maps.Copy(props, more)
	maps.Copy(props, connect.WithPrefix(p.props, override))
	settings, errs := kafka.ParseSettings(props)
	for i := range errs {
		if connect.WithPrefix(p.props, override)[errs[i].Key] != "" {
			errs[i].Key = override + errs[i].Key
		}
	}
	return settings, errs.OrNil()
}

// client checks the client settings of a role if the connector overrides any.
func (b *builder) client(role map[string]string, override string) {
	if len(connect.WithPrefix(b.p.props, override)) == 0 {
		return
	}
	more := map[string]string{}
	if b.o.Worker.Common["bootstrap.servers"] == "" {
		more["bootstrap.servers"] = "localhost:9092" // required, but not used for this check
	}
	_, err := b.p.clientSettings(role, override, more)
	if err == nil && override == producerOverride {
		_, err = b.p.TransactionTimeout()
	}
	var errs connect.ConfigErrors
	if errors.As(err, &errs) {
		b.errs = append(b.errs, errs...)
	}
}

// TransactionalID returns the same transactional id as Kafka Connect (KIP-618), so that the two fence each
// other.
func (p *Plan) TransactionalID() string {
	return p.Group + "-" + p.Connector + "-" + strconv.Itoa(p.Task)
}

// Unless transaction.timeout.ms is set, it is three flush intervals, within these limits. The upper one is
// the default of transaction.max.timeout.ms of brokers.
const (
	minTransactionTimeout = 60 * time.Second
	maxTransactionTimeout = 15 * time.Minute
)

// TransactionTimeout returns transaction.timeout.ms of the producer.
func (p *Plan) TransactionTimeout() (time.Duration, error) {
	const key = "transaction.timeout.ms"
	d := max(minTransactionTimeout, 3*p.Worker.FlushInterval)
	text, set := p.props[producerOverride+key]
	if !set {
		text, set = p.Worker.Producer[key]
	}
	if set {
		ms, ok := connect.ParseMillis(text)
		if !ok || ms <= 0 || ms > math.MaxInt32 {
			return 0, connect.ConfigErrors{{Key: producerOverride + key, Value: text, Rule: "must be a number of milliseconds above 0"}}
		}
		return time.Duration(ms) * time.Millisecond, nil
	}
	return min(d, maxTransactionTimeout), nil
}

// ConsumerGroup returns the consumer group of a sink with a configuration, which has the same name as in Kafka Connect.
func ConsumerGroup(connector string, config map[string]string) string {
	return cmp.Or(config[consumerOverride+"group.id"], "connect-"+connector)
}

// ConsumerGroup returns that of the plan's connector.
func (p *Plan) ConsumerGroup() string { return ConsumerGroup(p.Connector, p.props) }

// ConsumerProps returns the properties of a sink's consumer, without those that all clients of the worker have.
func (p *Plan) ConsumerProps() map[string]string {
	props := maps.Clone(p.Worker.Consumer)
	if props == nil {
		props = map[string]string{}
	}
	maps.Copy(props, connect.WithPrefix(p.props, consumerOverride))
	return props
}

const keyBootstrap = "bootstrap.servers"

// CheckCluster refuses client settings with which the task would commit on two Kafka clusters at once. A source commits its
// offsets on the cluster of the worker, a sink on the one that it reads, both together with the records and the state that
// they write. A sink without state may write its error records to any cluster. lookUp returns the id of a cluster. It is
// only called for other brokers than those of the worker.
func (p *Plan) CheckCluster(lookUp func(kafka.Settings) (string, error)) error {
	if p.Sink != nil && !p.Stateful() {
		return nil
	}
	id := func(role map[string]string, override string) (string, error) {
		servers := cmp.Or(p.props[override+keyBootstrap], role[keyBootstrap])
		if servers == "" || servers == p.Worker.Common[keyBootstrap] {
			return p.Worker.ClusterID, nil
		}
		settings, err := p.clientSettings(role, override, p.clientID())
		if err != nil {
			return "", err
		}
		return lookUp(settings)
	}
	writes, err := id(p.Worker.Producer, producerOverride)
	commits := p.Worker.ClusterID
	if err == nil && p.Sink != nil {
		commits, err = id(p.Worker.Consumer, consumerOverride)
	}
	if err != nil || writes == commits || writes == "" || commits == "" { // some brokers have no cluster id
		return err
	}
	key := producerOverride + keyBootstrap
	if p.Sink == nil {
		return connect.ConfigErrors{{Key: key, Value: cmp.Or(p.props[key], p.Worker.Producer[keyBootstrap]),
			Rule: "this is another Kafka cluster than that of the worker, which has the offsets of the connector, and both are committed together",
			Hint: "write to a topic of the worker's cluster, and copy it with a KafkaSink that has target.cluster.bootstrap.servers; or run the connector on a worker of the other cluster"}}
	}
	return connect.ConfigErrors{{Key: key, Value: cmp.Or(p.props[key], p.Worker.Producer[keyBootstrap], p.Worker.Common[keyBootstrap]),
		Rule: "this is another Kafka cluster than the one that the connector reads, and the state of its transforms is committed together with the consumer offsets",
		Hint: "use the brokers of " + consumerOverride + keyBootstrap}}
}
