// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/format/avro"
	"github.com/connectd/connectd/internal/format/jsonschema"
	"github.com/connectd/connectd/internal/format/protobuf"
	"github.com/connectd/connectd/internal/format/registered"
)

func TestNullSettings(t *testing.T) {
	t.Parallel()
	const json, avro = "org.apache.kafka.connect.json.JsonConverter", "io.confluent.connect.avro.AvroConverter"
	for _, c := range []struct {
		name          string
		props, worker map[string]string
		want          []string
	}{
		{"nothing is known", nil, nil, []string{"value.converter.replace.null.with.default=false"}},
		{"set for JSON", map[string]string{"value.converter": json, "value.converter.replace.null.with.default": "false"}, nil, nil},
		{"that of JSON for Avro", map[string]string{"value.converter": avro, "value.converter.replace.null.with.default": "false"}, nil, []string{"value.converter.ignore.default.for.nullables=true"}},
		{"set for Avro", map[string]string{"value.converter": avro, "value.converter.ignore.default.for.nullables": "true"}, nil, nil},
		{"set in the worker", nil, map[string]string{"value.converter": json, "value.converter.replace.null.with.default": "false"}, nil},
		{"the worker's setting, and a converter of one's own", map[string]string{"value.converter": json}, map[string]string{"value.converter": json, "value.converter.replace.null.with.default": "false"},
			[]string{"value.converter.replace.null.with.default=false"}},
		{"text", map[string]string{"value.converter": "org.apache.kafka.connect.storage.StringConverter"}, nil, nil},
		{"a transform that copies rows", map[string]string{"value.converter": json, "value.converter.replace.null.with.default": "false", "transforms": "a, b",
			"transforms.a.type": "org.apache.kafka.connect.transforms.ReplaceField$Value", "transforms.b.type": "io.debezium.transforms.ExtractNewRecordState"}, nil,
			[]string{"transforms.a.replace.null.with.default=false"}},
	} {
		if got := NullSettings(c.props, c.worker); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// TestNullSettingsKnowEveryName tries each name of each converter that can replace null.
func TestNullSettingsKnowEveryName(t *testing.T) {
	t.Parallel()
	keepNull := map[string]string{"replace.null.with.default": "false", "ignore.default.for.nullables": "true"}
	tried := 0
	for _, p := range format.Plugins(avro.Plugin(registered.Options{}), jsonschema.Plugin(registered.Options{}), protobuf.Plugin(registered.Options{})) {
		for key, value := range keepNull {
			if p.Config.Key(key) == nil {
				continue
			}
			simple := connect.SimpleName(p.Class)
			for _, name := range append([]string{p.Class, simple, strings.TrimSuffix(simple, "Converter")}, p.Aliases...) {
				tried++
				got := NullSettings(map[string]string{"value.converter": name}, nil)
				if want := []string{"value.converter." + key + "=" + value}; !slices.Equal(got, want) {
					t.Errorf("%s: %q, want %q", name, got, want)
				}
			}
		}
	}
	if tried < 16 {
		t.Errorf("only %d names were tried", tried)
	}
}

func TestTransformsThatMayRoute(t *testing.T) {
	for class, want := range map[string]bool{
		"RegexRouter": true, "Route": true, "io.debezium.transforms.outbox.EventRouter": true, "com.example.Unknown": true, "com.example.ExtractTopic$Value": true,
		"org.apache.kafka.connect.transforms.Cast$Key": false, "io.debezium.transforms.ExtractNewRecordState": false, "InsertHeader": false, "ValueToKey": false,
	} {
		if got := routes(map[string]string{"transforms": "a, b", "transforms.a.type": "DropHeaders", "transforms.b.type": class}); got != want {
			t.Errorf("%s: %t, want %t", class, got, want)
		}
	}
	if routes(nil) || !routes(map[string]string{"transforms": "a", "transforms.a.type": "ExtractNewRecordState", "transforms.a.route.by.field": "to"}) {
		t.Error("no transforms route, or route.by.field does not")
	}
}
