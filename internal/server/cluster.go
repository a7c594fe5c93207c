// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"time"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/kafka"
)

// connect connects to the cluster, after starting the embedded broker if bootstrap.servers is not set.
func (d *Daemon) connect(ctx context.Context) error {
	if d.embedded() {
		if err := d.startBroker(ctx); err != nil {
			return err
		}
	}
	within, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if err := d.openCluster(within); err != nil {
		return err
	}
	id, err := d.cluster.ID(within)
	if err != nil {
		return d.unreachable(err)
	}
	d.clusterID = id
	d.server.SetClusterID(id)
	return d.checkTransactions(within)
}

func (d *Daemon) embedded() bool { return len(d.settings.List("bootstrap.servers")) == 0 }

// clientProps returns the Kafka client properties of a role (producer, consumer, admin; "" for
// common ones). Those of the embedded broker replace the worker's own.
func (d *Daemon) clientProps(role string) map[string]string {
	props := d.settings.ClientProps(role)
	if d.broker != nil {
		maps.Copy(props, d.broker.InternalProps())
	} else if d.login != "" && props["sasl.jaas.config"] == "" {
		props["sasl.jaas.config"] = d.login
	}
	return props
}

// openCluster connects to the cluster, without starting anything.
func (d *Daemon) openCluster(ctx context.Context) (err error) {
	settings, errs := kafka.ParseSettings(d.clientProps(""))
	if len(errs) > 0 {
		return exit.Invalidf("Kafka client configuration is invalid and contains the following %d error(s):\n%w", len(errs), errs)
	}
	if d.cluster, d.release, err = d.pool.Get(ctx, settings); err != nil {
		return d.unreachable(err)
	}
	return nil
}

func (d *Daemon) unreachable(err error) error {
	return exit.Environmentf("cannot connect to a Kafka broker at bootstrap.servers=%s: %w", d.clientProps("")["bootstrap.servers"], err)
}

// readLogin reads the login of Kafka clients from the JAAS file, if they need it.
func (d *Daemon) readLogin() (err error) {
	if d.login, err = jaasLogin(d.settings.ClientProps(""), os.Getenv("KAFKA_OPTS")); err != nil {
		return exit.Invalidf("sasl.jaas.config: %w", err)
	}
	return nil
}

// transactionSetting decides whether the worker accepts a cluster without transactions.
const transactionSetting = "exactly.once.source.support"

// checkTransactions returns an error if the cluster has no transactions, unless the settings allow that. The worker then
// writes without them, as Kafka Connect does.
func (d *Daemon) checkTransactions(ctx context.Context) error {
	if d.embedded() {
		return nil
	}
	optional := d.settings.String(transactionSetting) != "enabled"
	err := d.cluster.RequireTransactions(ctx)
	if err == nil && optional {
		// Some clusters have the requests, but refuse all transactional ids.
		_, err = d.cluster.NewProducer(ctx, kafka.ProducerOptions{TransactionalID: d.settings.String("group.id") + "-probe", TransactionTimeout: time.Minute})
	}
	var missing *kafka.UnsupportedError
	var denied *kafka.DeniedError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &missing) && !errors.As(err, &denied):
		return exit.Environmentf("%w", err)
	case !optional:
		return exit.Invalidf("bootstrap.servers: %w. Set %s=disabled to run without them: sources are at least once then, and transforms cannot keep state", err, transactionSetting)
	case d.schemas.listener != nil:
		return exit.Invalidf("%s: the embedded schema registry needs transactions, but %w. Set %s to another registry", config.RegistryListener, err, config.RegistryURL)
	}
	d.plain = true
	d.cluster.DisableTransactions()
	d.warnings.Add("transactions_unavailable", d.clusterID, "The worker writes without transactions, so records can be repeated after a failure, and transforms cannot keep state: "+err.Error(), 1)
	return nil
}

// withoutTransactionalID adds the way out to the error of a worker that may not use its transactional id.
func withoutTransactionalID(err error) error {
	var denied *kafka.DeniedError
	if errors.As(err, &denied) && denied.Resource == "transactional-id" {
		return fmt.Errorf("%w (if the cluster has no transactions, set %s=disabled)", err, transactionSetting)
	}
	return err
}
