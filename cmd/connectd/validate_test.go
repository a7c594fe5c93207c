// SPDX-License-Identifier: Apache-2.0

package main

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/daemon"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/validate"
)

// usable has the required settings of each plugin as key=value, by the simple name of its class.
var usable = map[string][]string{
	"FileStreamSourceConnector": {"topic=t", "file=in.txt"}, "KafkaSource": {"topics=a", "topic=b"},
	"MirrorSourceConnector":     {"source.cluster.alias=a", "source.cluster.bootstrap.servers=127.0.0.1:9", "target.cluster.alias=b"},
	"MirrorCheckpointConnector": {"source.cluster.alias=a", "source.cluster.bootstrap.servers=127.0.0.1:9"},
	"MirrorHeartbeatConnector":  {"source.cluster.alias=a"},
	"PostgresConnector":         {"topic.prefix=p", "database.hostname=127.0.0.1", "database.user=u", "database.dbname=d", "plugin.name=pgoutput"},
	"FileStreamSinkConnector":   {"file=out.txt"}, "KafkaSink": {"topic=copy"},
	"CartJoin": {}, "Map": {"value=value"}, "RegexRouter": {"regex=a", "replacement=b"}, "Route": {"topic='a'"},
	"StatefulMap": {"next=value", "value=value"}, "Validate": {"rules=a: true"}, "Window": {"size.ms=1000", "aggregates=n = count()"},
	"Join": {"with=t", "within.ms=1000"}, "Match": {"define=a=value.ok", "pattern=a", "within.ms=1000"}, "Hold": {"for.ms=1000"}, "Distinct": {"id=id", "within.ms=1000"},
	"Cast$Key": {"spec=int8"}, "Cast$Value": {"spec=int8"}, "ExtractField$Key": {"field=a"}, "ExtractField$Value": {"field=a"},
	"HeaderFrom$Key": {"fields=a", "headers=h", "operation=copy"}, "HeaderFrom$Value": {"fields=a", "headers=h", "operation=copy"},
	"HoistField$Key": {"field=a"}, "HoistField$Value": {"field=a"}, "InsertField$Key": {"topic.field=a"}, "InsertField$Value": {"topic.field=a"},
	"MaskField$Key": {"fields=a"}, "MaskField$Value": {"fields=a"}, "SetSchemaMetadata$Key": {"schema.name=a"}, "SetSchemaMetadata$Value": {"schema.name=a"},
	"TimestampConverter$Key": {"target.type=unix"}, "TimestampConverter$Value": {"target.type=unix"}, "DropHeaders": {"headers=a"},
	"InsertHeader": {"header=a", "value.literal=1"}, "ValueToKey": {"fields=a"},
	"ByLogicalTableRouter": {"topic.regex=a", "topic.replacement=b"}, "ToLogicalTopicRouter": {"topic.regex=a", "topic.replacement=b"},
	"ContentBasedRouter": {"language=jsr223.groovy", "topic.expression='a'"}, "Filter": {"condition=true", "language=jsr223.groovy"},
	"HeaderToValue": {"fields=a", "headers=h", "operation=copy"}, "ApplySchema$Value": {`schema="string"`}, "ApplySchema$Key": {`schema="string"`},
	"HasHeaderKey": {"name=a"}, "TopicNameMatches": {"pattern=a"},
}

// base returns a valid configuration that uses a plugin, and the prefix of the plugin's settings in it.
func base(kind connect.PluginKind, class string) (config map[string]string, prefix string) {
	config = map[string]string{"name": "c", "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t"}
	switch kind {
	case connect.KindSource:
		config = map[string]string{"name": "c", "connector.class": class}
	case connect.KindSink:
		config = map[string]string{"name": "c", "connector.class": class, "topics": "a"}
	case connect.KindTransformation:
		prefix = "transforms.x."
		config["transforms"], config[prefix+"type"] = "x", class
	case connect.KindPredicate:
		prefix = "predicates.p."
		maps.Copy(config, map[string]string{"transforms": "x", "transforms.x.type": "Filter", "transforms.x.predicate": "p", "predicates": "p", prefix + "type": class})
	case connect.KindConverter:
		prefix = "value.converter."
		if strings.Contains(class, "Header") {
			prefix = "header.converter."
		}
		config[strings.TrimSuffix(prefix, ".")] = class
	}
	for _, kv := range usable[connect.SimpleName(class)] {
		k, v, _ := strings.Cut(kv, "=")
		config[prefix+k] = v
	}
	return config, prefix
}

// oddValues are typical mistakes of users.
var oddValues = []string{"", ",", "a,", "a,a", "-1", "1.5", "99999999999999999999", "yes", "x", "(", strings.Repeat("x", 300)}

// TestValidationAndTaskAgree sets each declared setting to odd values. Validation must accept exactly the
// configurations that the task accepts.
func TestValidationAndTaskAgree(t *testing.T) {
	check, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	for kind, p := range check.Plugins.All() {
		t.Run(string(kind)+" "+p.Class, func(t *testing.T) {
			t.Parallel()
			config, prefix := base(kind, p.Class)
			if refused := agree(t, check, config, ""); refused != "" {
				t.Fatalf("the base configuration is invalid, add the missing settings to usable: %s", refused)
			}
			names := p.Config.Names()
			if strings.Contains(p.Class, "FileStream") {
				names = append(slices.Clone(names), plan.ConnectorKeys(kind).Names()...)
			}
			for i, name := range names {
				for j, value := range oddValues {
					if testing.Short() && (i+j)%3 != 0 {
						continue
					}
					changed := maps.Clone(config)
					changed[prefix+name] = value
					agree(t, check, changed, prefix+name)
				}
			}
		})
	}
}

// TestValidationAndTaskAgreeOnRules covers rules about several settings, and undeclared settings.
func TestValidationAndTaskAgreeOnRules(t *testing.T) {
	check, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	source := map[string]string{"name": "c", "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t"}
	sink := map[string]string{"name": "c", "connector.class": "FileStreamSink", "file": "out.txt", "topics": "t"}
	cases := []struct {
		base map[string]string
		more []string // key=value
		good bool
	}{
		{source, []string{"topic.creation.groups=default", "topic.creation.default.partitions=1", "topic.creation.default.replication.factor=1"}, true},
		{source, []string{"topic.creation.groups=a", "topic.creation.a.include=(", "topic.creation.default.partitions=1", "topic.creation.default.replication.factor=1"}, false},
		{source, []string{"topic.creation.default.partitions=0", "topic.creation.default.replication.factor=1"}, false},
		{source, []string{"topic.creation.default.partitions=1"}, false},
		{source, []string{"transforms=h,", "transforms.h.type=DropHeaders", "transforms.h.headers=a"}, false},
		{source, []string{"transforms=h", "transforms.h.type=DropHeaders", "transforms.h.header=a"}, false},
		{source, []string{"transforms=h", "transforms.h.type=DropHeaders", "transforms.h.headers=a", "transforms.h.heders=a"}, true},
		{source, []string{"transforms=h", "transforms.h.type=DropHeader", "transforms.h.headers=a"}, false},
		{source, []string{"transforms=h", "transforms.h.type=DropHeaders", "transforms.h.headers=a", "transforms.h.predicate=p"}, false},
		{source, []string{"transforms=r,j", "transforms.r.type=Repartition", "transforms.j.type=Join", "transforms.j.with=t", "transforms.j.within=1s"}, true},
		{source, []string{"transforms=r,j", "transforms.r.type=Repartition", "transforms.j.type=Join", "transforms.j.with=t", "transforms.j.within=1s", "transforms.j.idle=1s"}, false},
		{sink, []string{"transforms=h", "transforms.h.type=Hold", "transforms.h.for=1s", "transforms.h.close.idle=1s"}, false},
		{source, []string{"predicates=p"}, false},
		{source, []string{"predicates=p", "predicates.p.type=RecordIsTombstone"}, true},
		{source, []string{"value.converter.schemas.enable=maybe"}, true},
		{source, []string{"value.converter=JsonConverter", "value.converter.schemas.enable=maybe"}, false},
		{source, []string{"value.converter=SimpleHeaderConverter"}, false},
		{source, []string{"producer.override.compression.type=rar"}, false},
		{source, []string{"producer.override.linger.ms=5"}, true},
		{source, []string{"errors.deadletterqueue.topic.name=a b"}, false},
		{source, []string{"topic=.."}, false},
		{sink, nil, true},
		{sink, []string{"topics=a,."}, false},
		{sink, []string{"topics.regex=a"}, false},
		{sink, []string{"topics=", "topics.regex=a"}, true},
		{sink, []string{"errors.deadletterqueue.topic.name=t"}, false},
		{sink, []string{"exactly.once=true"}, true},
		{sink, []string{"exactly.once=true", "file="}, false},
	}
	for _, c := range cases {
		config := maps.Clone(c.base)
		for _, kv := range c.more {
			k, v, _ := strings.Cut(kv, "=")
			config[k] = v
		}
		if refused := agree(t, check, config, ""); (refused == "") != c.good {
			t.Errorf("%v: errors %q, want valid %t", c.more, refused, c.good)
		}
	}
}

// agree checks that validation and the creation of a task have the same result, and returns the errors.
func agree(t *testing.T, check *validate.Validator, config map[string]string, key string) string {
	t.Helper()
	infos, err := check.Validate(config)
	refused := ""
	if err != nil {
		refused = err.Error()
	} else {
		refused = strings.Join(infos.Errors(), "\n")
	}
	_, task := plan.Build(plan.Options{Connector: "c", Config: config, Plugins: check.Plugins, Worker: check.Settings, Purpose: plan.ToValidate})
	if (refused == "") != (task == nil) {
		t.Errorf("%s=%.50q: validation says %.500q, the task %.500v", key, config[key], refused, task)
	}
	return refused
}

// TestClientAndConverterSettingsAreKnown checks that settings for the clients and converters of a connector are not
// reported as unknown.
func TestClientAndConverterSettingsAreKnown(t *testing.T) {
	check, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	for _, config := range []map[string]string{
		{"name": "c", "connector.class": "KafkaSource", "topics": "a", "source.cluster.bootstrap.servers": "b:9092", "source.cluster.security.protocol": "SSL"},
		{"name": "c", "connector.class": "KafkaSink", "topics": "a", "target.cluster.bootstrap.servers": "b:9092", "target.cluster.security.protocol": "SSL",
			"target.key.converter": "JsonConverter", "target.key.converter.schemas.enable": "false", "target.value.converter": "JsonConverter",
			"target.value.converter.schemas.enable": "false", "target.header.converter": "JsonConverter", "target.header.converter.schemas.enable": "false"},
	} {
		if infos, err := check.Validate(config); err != nil || len(infos.Errors()) > 0 || len(infos.Warnings) > 0 {
			t.Errorf("%s: errors %q, warnings %q, %v", config["connector.class"], infos.Errors(), infos.Warnings, err)
		}
	}
}

// TestDoctorOfPostgres checks that `connectd doctor` runs the connector's own checks, not only its probe.
func TestDoctorOfPostgres(t *testing.T) {
	check, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	fatal, err := check.Plugins.Source("PostgresConnector").Doctor(t.Context(), map[string]string{
		"topic.prefix": "p", "plugin.name": "pgoutput", "database.hostname": "127.0.0.1", "database.port": "1", "database.user": "u", "database.dbname": "shop",
	}, &out)
	if err != nil || !fatal || !strings.Contains(out.String(), "cannot connect to database shop") {
		t.Errorf("fatal %t, %v:\n%s", fatal, err, out.String())
	}
}

func TestHintsForKeysOfEarlierVersions(t *testing.T) {
	check, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	config, _ := base(connect.KindSource, "PostgresConnector")
	delete(config, "topic.prefix")
	info := check.Plugins.Source("PostgresConnector")
	for old := range info.Renamed {
		config[old] = "a"
	}
	infos, err := check.Validate(config)
	if err != nil {
		t.Fatal(err)
	}
	for old, now := range info.Renamed {
		if info.Config.Key(old) != nil || info.Config.Key(now) == nil || !slices.ContainsFunc(infos.Warnings, func(w string) bool { return strings.Contains(w, old) && strings.Contains(w, "use "+now) }) {
			t.Errorf("no hint leads from %s to %s: %q", old, now, infos.Warnings)
		}
	}
	var all []string
	for _, c := range infos.Configs {
		all = append(all, c.Value.Errors...)
	}
	if len(all) != 1 || !strings.Contains(all[0], "found database.server.name") {
		t.Errorf("the errors are %q", all)
	}
}
