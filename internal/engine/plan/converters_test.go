// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestFieldConvertersKeepWhatTheUserHasSet(t *testing.T) {
	bytes := map[string]string{keyConverter: classByteArray, valueConverter: classByteArray}
	json := map[string]string{
		sourceKeyConverter: stringClass, keyConverter: jsonClass, keyConverter + ".schemas.enable": "false",
		valueConverter: jsonClass, valueConverter + ".schemas.enable": "false",
	}
	avro := maps.Clone(json)
	avro[valueConverter] = "AvroConverter"
	delete(avro, valueConverter+".schemas.enable")
	for _, c := range []struct{ config, want map[string]string }{
		{nil, json},
		{map[string]string{valueConverter: "AvroConverter"}, avro},
		{map[string]string{keyConverter: classByteArray, valueConverter: classByteArray}, bytes},
	} {
		props := maps.Clone(bytes)
		maps.Copy(props, c.config)
		if fieldConverters(props, c.config); !maps.Equal(props, c.want) {
			t.Errorf("%v becomes %v, want %v", c.config, props, c.want)
		}
	}
}

// notText is a converter for everything but strings.
type notText struct{ connect.Converter }

func (notText) FromConnect(dst []byte, _ string, _ *connect.Schema, _ connect.Value) ([]byte, bool, error) {
	return append(dst, "JSON"...), false, nil
}

func TestStringsAsKeysHaveNoQuotes(t *testing.T) {
	for _, c := range []struct {
		key  connect.Value
		want string
	}{{connect.String("a"), "/a"}, {connect.String(""), "/"}, {connect.Int64(7), "/JSON"}} {
		got, null, err := textKeys{notText{}}.FromConnect([]byte("/"), "t", nil, c.key)
		if string(got) != c.want || null || err != nil {
			t.Errorf("got %q, %t, %v, want %q", got, null, err, c.want)
		}
	}
}
