// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

// MirrorSource describes MirrorMaker's source connector. Its tasks are those of KafkaSource; the output topics also get the
// configurations of the input topics.
func MirrorSource(pool *kafka.Clusters) connect.SourcePlugin {
	p := Source(pool)
	p.PluginInfo = connect.PluginInfo{
		Class: mirrorPackage + "MirrorSourceConnector", Version: version,
		Doc:    "Copies topics of another Kafka cluster with their partitions and configurations, exactly once. It takes over from MirrorMaker 2 at its offsets.",
		Config: mirrorConfig, Validate: validateMirror, Prefixes: mirrorPrefixes(mirrorConfig),
	}
	p.New = func() connect.Connector { return &mirror{source: source{pool: pool}} }
	p.NewTask = func() connect.SourceTask { return &mirrorTask{sourceTask: sourceTask{pool: pool}} }
	p.TranslateOffset = func(c connect.Config, p connect.Position, _ connect.OffsetTranslator) (connect.Position, error) {
		if c.Bool(syncsKey) {
			return p, fmt.Errorf("offset syncs refer to the offsets of copies on this cluster: set %s=false, and delete the topic %s", syncsKey, syncsTopic(c))
		}
		return p, nil // it refers to the other cluster
	}
	p.OutputTopic = func(c connect.Config, input string) string {
		as, _ := asSource(c)
		return outputTopic(as, input)
	}
	p.InputTopics = func(ctx context.Context, c connect.Config, own map[string]string) (map[string]int32, error) {
		as, errs := asSource(c)
		if len(errs) > 0 {
			return nil, errs
		}
		return inputs(ctx, pool, as, own)
	}
	return p
}

// mirrorTask is a task of KafkaSource. The connector has translated its configuration.
type mirrorTask struct {
	sourceTask
	syncs         *offsetSyncs // nil if emit.offset-syncs.enabled=false
	releaseTarget func()
}

// Start implements connect.SourceTask.
func (t *mirrorTask) Start(ctx context.Context, c connect.SourceTaskContext) error {
	props := maps.Clone(c.Config.Raw())
	delete(props, topicsKey) // these are the connector's, and can be regular expressions
	as, errs := sourceConfig.Parse(props)
	if len(errs) > 0 {
		return errs
	}
	if c.Config.Bool(aclsKey) {
		c.Warnings.Set("setting_ignored", aclsKey, "ACLs are not copied: create them on the target cluster.")
	}
	own := c.Config
	c.Config = as
	if err := t.sourceTask.Start(ctx, c); err != nil || c.DryRun {
		return err
	}
	if err := t.completeLayouts(ctx, own); err != nil || !own.Bool(syncsKey) {
		return err
	}
	return t.startSyncs(ctx, own)
}

const warnConfigs = "topic_configs_not_copied"

// completeLayouts adds the replication factor and the configurations of the input topics.
func (t *mirrorTask) completeLayouts(ctx context.Context, c connect.Config) error {
	inputs := map[string]int32{}
	for _, in := range t.inputs {
		inputs[in.Topic] = 0
	}
	configs, err := copiedConfigs(ctx, c, t.cluster, inputs)
	if denied := (*kafka.DeniedError)(nil); err != nil && !errors.As(err, &denied) {
		return connect.Retriable(err)
	}
	t.t.Warnings.Check(warnConfigs, t.t.Connector, "New copies do not get the configurations of their topics. Allow the connector to describe them and restart it, or set "+syncOnKey+"=false", err)
	for _, in := range t.inputs {
		l := t.layouts[in.to]
		l.Replication, l.Configs = int16(min(c.Int(replicationKey), math.MaxInt16)), configs[in.Topic]
		t.layouts[in.to] = l
	}
	return nil
}

func (t *mirrorTask) startSyncs(ctx context.Context, c connect.Config) (err error) {
	cluster := t.cluster
	if c.String(syncsLocationKey) != atSource {
		settings, errs := kafka.ParseSettings(t.t.Kafka)
		if len(errs) > 0 {
			return errs
		}
		if cluster, t.releaseTarget, err = t.pool.Get(ctx, settings); err != nil {
			return connect.Retriable(err)
		}
	}
	t.syncs = &offsetSyncs{cluster: cluster, topic: syncsTopic(c), inputs: map[string]string{}, maxLag: c.Int64(maxLagKey), warnings: t.t.Warnings}
	for _, in := range t.inputs {
		t.syncs.inputs[in.to] = in.Topic
	}
	t.syncs.start()
	return nil
}

// TracksCopies implements connect.CopyTracker.
func (t *mirrorTask) TracksCopies() bool { return t.syncs != nil }

// Copied implements connect.CopyTracker.
func (t *mirrorTask) Copied(to connect.TopicPartition, first int64, inputs []int64) {
	t.syncs.copied(to, first, inputs)
}

// Stop disconnects from both clusters.
func (t *mirrorTask) Stop(ctx context.Context) error {
	if t.syncs != nil {
		t.syncs.stop(ctx)
	}
	if t.releaseTarget != nil {
		t.releaseTarget()
	}
	t.syncs, t.releaseTarget = nil, nil
	return t.sourceTask.Stop(ctx)
}

// mirror is the connector.
type mirror struct {
	source
	config connect.Config

	target        *kafka.Cluster
	releaseTarget func()
	stop          context.CancelFunc
	syncing       sync.WaitGroup
}

// Start connects to both clusters.
func (m *mirror) Start(ctx context.Context, c connect.ConnectorContext) error {
	m.config = c.Config
	as, errs := asSource(c.Config)
	if len(errs) > 0 {
		return errs
	}
	var err error
	if m.target, m.releaseTarget, err = openTarget(ctx, m.pool, c); err != nil {
		return err
	}
	c.Config = as
	if err := m.source.Start(ctx, c); err != nil {
		return err
	}
	if err := m.checkLoop(ctx); err != nil {
		return err
	}
	if c.DryRun {
		return nil
	}
	if m.config.Bool(syncsKey) {
		m.createSyncsTopic(ctx)
	}
	if !m.config.Bool(syncOnKey) {
		return nil
	}
	syncing, cancel := context.WithCancel(context.Background())
	m.stop = cancel
	m.syncing.Go(func() {
		for backoff.Wait(syncing, seconds(m.config, syncEveryKey)) {
			if err := m.syncConfigs(syncing); syncing.Err() == nil {
				c.Warnings.Check(warnConfigs, c.Name, "Changes of topic configurations are not copied. Allow the connector to describe and alter them, or set "+syncOnKey+"=false", err)
			}
		}
	})
	return nil
}

// createSyncsTopic creates the topic for offset syncs. Without the permission, it has to exist; the tasks warn if they
// cannot write to it.
func (m *mirror) createSyncsTopic(ctx context.Context) {
	cluster := m.target
	if m.config.String(syncsLocationKey) == atSource {
		cluster = m.cluster
	}
	if err := ensureCompacted(ctx, cluster, syncsTopic(m.config), m.config.Int(syncsFactorKey)); err != nil {
		m.c.Log.Info("failed to create the topic for offset syncs", "topic", syncsTopic(m.config), "error", err)
	}
}

// openTarget connects to the worker's own cluster. It returns an error if target.cluster.bootstrap.servers is a
// different one.
func openTarget(ctx context.Context, pool *kafka.Clusters, c connect.ConnectorContext) (target *kafka.Cluster, release func(), err error) {
	settings, errs := kafka.ParseSettings(c.Kafka)
	if len(errs) > 0 {
		return nil, nil, errs
	}
	if target, release, err = pool.Get(ctx, settings); err != nil {
		return nil, nil, err
	}
	if err := checkTarget(ctx, pool, target, c); err != nil {
		release()
		return nil, nil, err
	}
	return target, release, nil
}

func checkTarget(ctx context.Context, pool *kafka.Clusters, target *kafka.Cluster, c connect.ConnectorContext) error {
	if !c.Config.Has(targetServers) {
		return nil
	}
	settings, _, err := clientSettings(c.Config, targetPrefix, c.Kafka)
	if err != nil {
		return err
	}
	named, release, err := pool.Get(ctx, settings)
	if err != nil {
		return err
	}
	defer release()
	want, err := named.ID(ctx)
	own, ownErr := target.ID(ctx)
	if err := errors.Join(err, ownErr); err != nil {
		return err
	}
	if want != own {
		return fmt.Errorf("%s is cluster %s, but the worker writes to its own cluster %s: run the connector on a worker whose bootstrap.servers is the target cluster", targetServers, want, own)
	}
	return nil
}

// checkLoop returns an error if the records would be written to the topics that they are read from.
func (m *mirror) checkLoop(ctx context.Context) error {
	from, err := m.cluster.ID(ctx)
	to, toErr := m.target.ID(ctx)
	if err := errors.Join(err, toErr); err != nil {
		return err
	}
	m.own = from == to // output topics are not read again
	if m.own && keepsNames(m.config) {
		return fmt.Errorf("%s is the worker's own cluster, and the copies have the names of the topics that are read: use DefaultReplicationPolicy with a %s", sourceServers, aliasKey)
	}
	return nil
}

// Tasks divides the input partitions.
func (m *mirror) Tasks(ctx context.Context, most int) ([]map[string]string, error) {
	if !m.config.Bool(enabledKey) {
		return nil, nil
	}
	return m.source.Tasks(ctx, most)
}

// copiedConfigs returns those configurations of topics that are copied.
func copiedConfigs(ctx context.Context, c connect.Config, cluster *kafka.Cluster, topics map[string]int32) (map[string]map[string]string, error) {
	if len(topics) == 0 || !c.Bool(syncOnKey) {
		return nil, nil
	}
	all, err := cluster.TopicOverrides(ctx, topics)
	var m javaregex.Matcher
	for _, expr := range c.List(propertiesKey) {
		re, err := javaregex.Compile(expr)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", propertiesKey, err)
		}
		for _, configs := range all {
			maps.DeleteFunc(configs, func(name, _ string) bool { return m.Match(re, name) })
		}
	}
	if err := m.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", propertiesKey, err)
	}
	return all, err
}

// syncConfigs gives output topics the configurations of their input topics.
func (m *mirror) syncConfigs(ctx context.Context) error {
	found, err := m.partitions(ctx)
	if err != nil {
		return err
	}
	inputs, outputs := map[string]int32{}, map[string]int32{}
	for _, tp := range found {
		inputs[tp.Topic], outputs[outputTopic(m.c.Config, tp.Topic)] = 0, 0
	}
	want, err := copiedConfigs(ctx, m.config, m.cluster, inputs)
	if err != nil {
		return err
	}
	have, err := copiedConfigs(ctx, m.config, m.target, outputs)
	if err != nil {
		return err
	}
	for topic := range inputs {
		output := outputTopic(m.c.Config, topic)
		if _, exists := have[output]; exists && !maps.Equal(want[topic], have[output]) {
			err = errors.Join(err, m.target.ChangeTopic(ctx, output, have[output], want[topic]))
		}
	}
	return err
}

// Stop disconnects from both clusters.
func (m *mirror) Stop(ctx context.Context) error {
	if m.stop != nil {
		m.stop()
		m.syncing.Wait()
	}
	err := m.source.Stop(ctx)
	if m.releaseTarget != nil {
		m.releaseTarget()
	}
	return err
}
