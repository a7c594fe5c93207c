// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format"
)

// shown is a key in the response to a validation request.
type shown struct {
	Name       string `json:"name"`
	Type       string `json:"type"`
	Required   bool   `json:"required"`
	Default    any    `json:"default_value"`
	Importance string `json:"importance"`
	Doc        string `json:"documentation"`
	Group      string `json:"group"`
	Order      int    `json:"order_in_group"`
	Width      string `json:"width"`
	Display    string `json:"display_name"`
}

// The keys equal the responses of a Kafka Connect 4.3.1 worker for a source and a sink, except for defaults that the
// worker sets.
func TestKeysEqualThoseOfKafkaConnect(t *testing.T) {
	for kind, file := range map[connect.PluginKind]string{connect.KindSource: "source_keys.json", connect.KindSink: "sink_keys.json"} {
		t.Run(string(kind), func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join("testdata", file))
			if err != nil {
				t.Fatal(err)
			}
			var want []shown
			if err := json.Unmarshal(text, &want); err != nil {
				t.Fatal(err)
			}
			def := ConnectorKeys(kind)
			for _, w := range want {
				k := def.Key(w.Name)
				if k == nil {
					t.Errorf("%s is missing", w.Name)
					continue
				}
				got := shown{w.Name, string(k.Type), k.Required, w.Default, string(k.Importance), k.Doc, k.Group, k.Order, k.Width, k.DisplayName}
				if text, isText := w.Default.(string); isText && !k.Null && text != k.Default {
					t.Errorf("%s: the default is %q, want %q", w.Name, k.Default, text)
				}
				if got != w {
					t.Errorf("%s: got\n%+v, want\n%+v", w.Name, got, w)
				}
			}
		})
	}
}

func TestConfigurationMistakes(t *testing.T) {
	const jsonConverter = "org.apache.kafka.connect.json.JsonConverter"
	plugins := &connect.Plugins{
		Converters: format.Plugins(),
		Sources: []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "org.example.FileSourceConnector",
			Config: connect.Define(connect.ConfigKey{Name: "file", Type: connect.TypeConfigString, Required: true})}, NewTask: func() connect.SourceTask { return nil }}},
		Transforms: []connect.TransformPlugin{{PluginInfo: connect.PluginInfo{Class: "Sum", Config: connect.Define()},
			New: func(connect.TransformContext) (connect.Transform, error) { return stateful{}, nil }},
			{PluginInfo: connect.PluginInfo{Class: "Broken", Config: connect.Define()},
				New: func(connect.TransformContext) (connect.Transform, error) { return nil, errors.New("it cannot be made") }}},
		Predicates: []connect.PredicatePlugin{{PluginInfo: connect.PluginInfo{Class: "IsOne", Config: connect.Define()},
			New: func(connect.TransformContext) (connect.Predicate, error) { return isOne{}, nil }}},
	}
	cases := []struct {
		name, key, says string
		config          map[string]string
	}{
		{"missing state misspelt", "transforms.x.state.missing", "did you mean empty?", map[string]string{"transforms": "x", "transforms.x.type": "Sum", "transforms.x.state.missing": "emty"}},
		{"connector misspelt", "connector.class", "did you mean FileSourceConnector?", map[string]string{"connector.class": "FileSorceConnector"}},
		{"plugin key missing", "file", "Missing required", map[string]string{"file": ""}},
		{"converter misspelt", "value.converter", "did you mean JsonConverter?", map[string]string{"value.converter": "JsonConvertor"}},
		{"converter setting", "value.converter.schemas.enable", "true or false", map[string]string{"value.converter": jsonConverter, "value.converter.schemas.enable": "maybe"}},
		{"transform misspelt", "transforms.a.type", "did you mean Sum?", map[string]string{"transforms": "a", "transforms.a.type": "Summ"}},
		{"transform of Debezium", "transforms.a.type", "message.key.columns", map[string]string{"transforms": "a", "transforms.a.type": "io.debezium.transforms.partitions.PartitionRouting"}},
		{"transform without type", "transforms.a.type", "Missing required", map[string]string{"transforms": "a"}},
		{"transform that fails", "transforms.a.type", "it cannot be made", map[string]string{"transforms": "a", "transforms.a.type": "Broken"}},
		{"alias twice", "transforms", "Duplicate alias", map[string]string{"transforms": "a,a", "transforms.a.type": "Sum"}},
		{"negate alone", "transforms.a.type", "has no meaning without transforms.a.predicate", map[string]string{"transforms": "a", "transforms.a.type": "Sum", "transforms.a.negate": "true"}},
		{"predicate unknown", "transforms.a.predicate", "did you mean one?", map[string]string{"transforms": "a", "transforms.a.type": "Sum", "transforms.a.predicate": "onne", "predicates": "one", "predicates.one.type": "IsOne"}},
		{"predicate misspelt", "predicates.one.type", "did you mean IsOne?", map[string]string{"transforms": "a", "transforms.a.type": "Sum", "transforms.a.predicate": "one", "predicates": "one", "predicates.one.type": "IsOn"}},
		{"state without transactions", "delivery", "needs transactions", map[string]string{"transforms": "a", "transforms.a.type": "Sum", "delivery": "at-least-once"}},
		{"tolerance", "errors.tolerance", "did you mean none?", map[string]string{"errors.tolerance": "non"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			config := map[string]string{"name": "x", "connector.class": "FileSource", "file": "a", "key.converter": "String", "value.converter": "String"}
			for k, v := range c.config {
				if config[k] = v; v == "" {
					delete(config, k)
				}
			}
			_, err := Build(Options{Connector: "x", Config: config, Plugins: plugins})
			var errs connect.ConfigErrors
			if !errors.As(err, &errs) || len(errs) != 1 {
				t.Fatalf("Build returned %v, want one mistake", err)
			}
			if errs[0].Key != c.key || !strings.Contains(errs[0].Error(), c.says) {
				t.Errorf("the mistake is %+v: %v", errs[0], errs[0])
			}
		})
	}
}

func TestTopicCreationMistakes(t *testing.T) {
	cases := []struct {
		name   string
		config map[string]string
		keys   []string
	}{
		{"none", nil, nil},
		{"complete", map[string]string{"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "-1"}, nil},
		{"default is required", map[string]string{"topic.creation.groups": "a"}, []string{"topic.creation.default.replication.factor", "topic.creation.default.partitions"}},
		{"no partitions", map[string]string{"topic.creation.default.partitions": "0", "topic.creation.default.replication.factor": "1"}, []string{"topic.creation.default.partitions"}},
		{"bad expression", map[string]string{"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "1", "topic.creation.groups": "a", "topic.creation.a.include": "("}, []string{"topic.creation.a.include"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			_, errs := parseTopicCreation(c.config, true)
			var keys []string
			for _, e := range errs {
				keys = append(keys, e.Key)
			}
			if strings.Join(keys, " ") != strings.Join(c.keys, " ") {
				t.Errorf("mistakes %v, want %v", errs, c.keys)
			}
		})
	}
}

func TestTopicCreationGroups(t *testing.T) {
	c, errs := parseTopicCreation(map[string]string{
		"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "2", "topic.creation.groups": "a,b",
		"topic.creation.a.include": "in.*", "topic.creation.a.exclude": "in-not", "topic.creation.a.partitions": "3",
		"topic.creation.b.include": ".*ot", "topic.creation.b.retention.ms": "5",
	}, true)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	for topic, want := range map[string][3]int{"in1": {3, 2, 0}, "in-not": {1, 2, 1}, "other": {1, 2, 0}} {
		s, err := c.Spec(topic)
		if got := [3]int{int(s.Partitions), int(s.Replication), len(s.Configs)}; got != want || err != nil {
			t.Errorf("%s: %+v, %v", topic, s, err)
		}
	}
	off, _ := parseTopicCreation(map[string]string{"topic.creation.default.partitions": "1"}, false)
	if s, err := off.Spec("x"); err != nil || s.Partitions != -1 || s.Replication != -1 {
		t.Errorf("switched off: %+v", s)
	}
}

// joiner and closer are steps that need the loop of a source.
type (
	joiner struct{ stateful }
	closer struct{ timed }
)

func (joiner) Declare() connect.Declaration {
	return connect.Declaration{SideInputs: []connect.SideInput{{Topic: "users", Apply: func(*connect.Context, *connect.Record, connect.Emit) error { return nil }}}}
}

func (closer) Declare() connect.Declaration {
	return connect.Declaration{CloseAfter: 5000}
}

func TestStepsThatSinksCannotHave(t *testing.T) {
	step := func(class string, s connect.Transform) connect.TransformPlugin {
		return connect.TransformPlugin{PluginInfo: connect.PluginInfo{Class: class, Config: connect.Define()},
			New: func(connect.TransformContext) (connect.Transform, error) { return s, nil }}
	}
	plugins := &connect.Plugins{
		Converters: format.Plugins(),
		Sinks:      []connect.SinkPlugin{{PluginInfo: connect.PluginInfo{Class: "Out", Config: connect.Define()}, NewTask: func() connect.SinkTask { return nil }}},
		Transforms: []connect.TransformPlugin{step("Join", joiner{}), step("Window", closer{})},
	}
	for class, key := range map[string]string{"Join": "transforms.a.type", "Window": "transforms.a.close.idle.ms"} {
		_, err := Build(Options{Connector: "x", Plugins: plugins, Config: map[string]string{"name": "x", "connector.class": "Out", "topics": "in",
			"key.converter": "String", "value.converter": "String", "transforms": "a", "transforms.a.type": class}})
		var errs connect.ConfigErrors
		if !errors.As(err, &errs) || len(errs) != 1 || errs[0].Key != key || !strings.Contains(errs[0].Error(), "KafkaSource") {
			t.Errorf("%s: Build returned %v, want a mistake in %s that leads to a source", class, err, key)
		}
	}
}

// closerWithoutTimers declares what only a timed step can.
type closerWithoutTimers struct{ stateful }

func (closerWithoutTimers) Declare() connect.Declaration {
	return connect.Declaration{CloseAfter: 5000}
}

func TestDeclarationIsChecked(t *testing.T) {
	plugins := &connect.Plugins{
		Converters: format.Plugins(),
		Sources:    []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "In", Config: connect.Define()}, NewTask: func() connect.SourceTask { return nil }}},
		Transforms: []connect.TransformPlugin{{PluginInfo: connect.PluginInfo{Class: "Close", Config: connect.Define()},
			New: func(connect.TransformContext) (connect.Transform, error) { return closerWithoutTimers{}, nil }}},
	}
	_, err := Build(Options{Connector: "x", Plugins: plugins, Purpose: ToDescribe, Config: map[string]string{"name": "x", "connector.class": "In", "transforms": "a", "transforms.a.type": "Close"}})
	var errs connect.ConfigErrors
	if !errors.As(err, &errs) || len(errs) != 1 || errs[0].Key != "transforms.a.type" || !strings.Contains(errs[0].Rule, "must implement connect.Timed") {
		t.Errorf("got %v, want an error in transforms.a.type that asks for connect.Timed", err)
	}
}

// repartitioner is a step that passes records to another partition.
type repartitioner struct{ stateful }

func (repartitioner) Declare() connect.Declaration {
	return connect.Declaration{Repartition: &connect.Repartition{Partitions: 1, IdleAfter: 1000}}
}

func TestRepartitionedIsSetAfterRepartition(t *testing.T) {
	got := map[string]bool{}
	step := func(class string, s connect.Transform) connect.TransformPlugin {
		return connect.TransformPlugin{PluginInfo: connect.PluginInfo{Class: class, Config: connect.Define()},
			New: func(c connect.TransformContext) (connect.Transform, error) {
				got[c.Alias] = c.Repartitioned
				return s, nil
			}}
	}
	plugins := &connect.Plugins{
		Converters: format.Plugins(),
		Sources:    []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "In", Config: connect.Define()}, NewTask: func() connect.SourceTask { return nil }}},
		Transforms: []connect.TransformPlugin{step("Sum", stateful{}), step("Repartition", repartitioner{})},
	}
	if _, err := Build(Options{Connector: "x", Plugins: plugins, Purpose: ToDescribe, Config: map[string]string{"name": "x", "connector.class": "In",
		"transforms": "a,r,b,c", "transforms.a.type": "Sum", "transforms.r.type": "Repartition", "transforms.b.type": "Sum", "transforms.c.type": "Sum"}}); err != nil {
		t.Fatal(err)
	}
	if want := map[string]bool{"a": false, "r": false, "b": true, "c": true}; !maps.Equal(got, want) {
		t.Errorf("Repartitioned is %v, want %v", got, want)
	}
}

// stateful, timed and isOne are plugins that are never called.
type (
	stateful struct{ connect.Transform }
	timed    struct{ stateful }
	isOne    struct{ connect.Predicate }
)

func (stateful) StateSpec() connect.StateSpec { return connect.StateSpec{ByRecordKey: true} }

func (timed) OnTimer(*connect.Context, int64, []byte, connect.Emit) error { return nil }
