// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"maps"
	"testing"
)

func TestShape(t *testing.T) {
	type props = map[string]string
	shape := func(more, worker props) Shape {
		all := props{"database.hostname": "h", "database.user": "u", "database.dbname": "d", "topic.prefix": "p"}
		maps.Copy(all, more)
		c, errs := Declaration.Parse(all)
		s, others := Parse(c)
		if errs = append(errs, others...); len(errs) > 0 {
			t.Fatal(errs)
		}
		return s.ShapeOf(c, worker, "")
	}
	router := func(alias, class, to string) props {
		return props{"transforms": alias, "transforms." + alias + ".type": class, "transforms." + alias + ".replacement": to}
	}
	avro := func(url string) props {
		return props{"key.converter": "AvroConverter", "key.converter.schema.registry.url": url}
	}
	for name, c := range map[string]struct {
		a, b Shape
		same bool
	}{
		"converter of the worker": {shape(nil, nil), shape(nil, avro("a")), false},
		"moved to the connector":  {shape(nil, avro("a")), shape(avro("b"), nil), true},
		"alias and class":         {shape(router("a", "RegexRouter", "x"), nil), shape(router("b", "org.apache.kafka.connect.transforms.RegexRouter", "x"), nil), true},
		"replacement":             {shape(router("a", "RegexRouter", "x"), nil), shape(router("a", "RegexRouter", "y"), nil), false},
		"headers":                 {shape(nil, nil), shape(router("a", "InsertHeader", ""), nil), true},
		"tombstones":              {shape(nil, nil), shape(props{"tombstones.on.delete": "false"}, nil), false},
		"operation of the task":   {shape(nil, nil), shape(props{"database.password": "x", "heartbeat.interval.ms": "5", "errors.tolerance": "all"}, nil), true},
	} {
		if (c.a == c.b) != c.same {
			t.Errorf("%s: the shapes are %v and %v", name, c.a, c.b)
		}
	}
}
