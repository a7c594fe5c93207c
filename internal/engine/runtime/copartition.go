// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// CheckInputs refuses a connector that would commit on two Kafka clusters at once, and one with stateful transforms if its
// topics are not co-partitioned, or have more than one partition although a transform has state for all keys. Topics that
// do not exist yet are checked when the tasks start. The error is not nil if the topics could not be looked up. cluster is
// that of the worker.
func CheckInputs(ctx context.Context, o TaskOptions, cluster *kafka.Cluster) (connect.ConfigErrors, error) {
	c, err := buildChain(o.Plugins, o.Connector, o.Config)
	if c != nil {
		defer c.close(slog.New(slog.DiscardHandler))
	}
	if err != nil {
		return nil, nil // validation reports the mistakes
	}
	t := &Task{o: o, p: &parts{props: o.Config, sink: o.Plugins.Sink(o.Config[keyClass])}}
	if err := t.checkCluster(ctx, c.stateful()); err != nil {
		var errs connect.ConfigErrors
		if errors.As(err, &errs) {
			err = nil
		}
		return errs, err
	}
	if !c.stateful() {
		return nil, nil
	}
	var topics map[string]int32
	if p := o.Plugins.Source(o.Config[keyClass]); p != nil {
		if p.InputTopics == nil {
			return nil, nil
		}
		config, errs := p.Config.Parse(o.Config)
		if len(errs) > 0 {
			return nil, nil
		}
		topics, err = p.InputTopics(ctx, config, o.Worker.Common)
	} else {
		topics, err = sinkInputs(ctx, o.Config, cluster)
	}
	errs := checkInputs(c, o.Config, topics)
	if err != nil || len(errs) > 0 {
		return errs, err
	}
	return checkSides(ctx, c, most(topics), cluster)
}

// most returns the largest number of partitions.
func most(topics map[string]int32) int32 {
	n := int32(0)
	for _, p := range topics {
		n = max(n, p)
	}
	return n
}

// checkSides refuses side inputs whose partitions do not match those that their records have to meet.
func checkSides(ctx context.Context, c *chain, total int32, cluster *kafka.Cluster) (connect.ConfigErrors, error) {
	var errs connect.ConfigErrors
	for i := range c.steps {
		s := &c.steps[i]
		for _, side := range s.declared.SideInputs {
			n, err := cluster.Refresh(ctx, side.Topic)
			if errors.Is(err, kafka.ErrUnknownTopic) {
				continue // the start of the task says so
			}
			if err != nil {
				return errs, err
			}
			errs = append(errs, checkSide(s.alias, &topicInput{topic: side.Topic, side: side}, total, n)...)
		}
		if s.declared.Repartition != nil {
			total = s.declared.Repartition.Partitions
		}
	}
	return errs, nil
}

// sinkInputs returns the topics of a sink with their numbers of partitions.
func sinkInputs(ctx context.Context, props map[string]string, cluster *kafka.Cluster) (map[string]int32, error) {
	framework, errs := ConnectorKeys(connect.KindSink).Parse(props)
	if len(errs) > 0 {
		return nil, nil
	}
	sub, err := newSubscription(framework, cluster)
	if err != nil {
		return nil, nil
	}
	_, err = sub.refresh(ctx)
	return sub.counts(), err
}

// checkInputs checks stateful steps against topics with these numbers of partitions.
func checkInputs(c *chain, props map[string]string, topics map[string]int32) connect.ConfigErrors {
	steps := c.stateSteps()
	if len(steps) == 0 {
		return nil
	}
	var counts []string
	least, most := int32(0), int32(0)
	for _, t := range slices.Sorted(maps.Keys(topics)) {
		n := topics[t]
		counts = append(counts, fmt.Sprintf("%s has %d", t, n))
		if least == 0 || n < least {
			least = n
		}
		most = max(most, n)
	}
	if errs := checkKeyed(steps, props, c.totals(most)); len(errs) > 0 || least == most {
		return errs
	}
	key := keyTopics
	if props[keyTopics] == "" {
		key = keyTopicsRegex
	}
	return connect.ConfigErrors{{Key: key, Value: props[key],
		Rule: fmt.Sprintf("transform %s keeps state per partition, but the topics have different partition counts (%s): records with the same key would use separate state", steps[0].Alias, strings.Join(counts, ", ")),
		Hint: fmt.Sprintf("use topics with equal partition counts; a KafkaSource connector without stateful transforms can copy a topic into a new one, with topic.creation.default.partitions=%d", most)}}
}

// checkKeyed refuses steps whose state is not kept by the record key if there are several partitions, since
// records that belong together would then use separate state.
func checkKeyed(steps []state.Step, props map[string]string, totals []int32) connect.ConfigErrors {
	for i, s := range steps {
		partitions := totals[i]
		if s.Spec.ByRecordKey || partitions <= 1 {
			continue
		}
		key := "transforms." + s.Alias + ".type"
		return connect.ConfigErrors{{Key: key, Value: props[key],
			Rule: fmt.Sprintf("its state is not kept by the record key, and the input has %d partitions: each partition would have separate state", partitions),
			Hint: keyedHint(props, "transforms."+s.Alias+".")}}
	}
	return nil
}

// keyedHint says what brings the records of a step together.
func keyedHint(props map[string]string, prefix string) string {
	with, on := props[prefix+"with"], props[prefix+"on"]
	switch {
	case with == "":
		return "keep the state by the record key (group.by=key), or read a topic with one partition. In a KafkaSource connector, a Repartition step with the same group.by right before the transform brings the records together"
	case on != "" && props[prefix+"input"] == "table":
		return "join tables by on only where each topic has one partition"
	case on != "":
		return fmt.Sprintf("add a Repartition step with group.by=%s right before, or use as=global", on)
	}
	return fmt.Sprintf("put group.by into a Repartition step right before, and leave it out here: the records of %s stay where their keys belong", with)
}
