// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"strings"
	"testing"
)

func TestPartitionForMatchesJava(t *testing.T) {
	// From the tests of the Java client: Utils.murmur2 of these strings.
	for key, want := range map[string]int32{
		"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536,
		"a-little-bit-longer-string": -1486304829, "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8": -58897971, "abc": 479470107,
	} {
		if got := PartitionFor([]byte(key), 7); got != want&0x7fffffff%7 {
			t.Errorf("PartitionFor(%q) = %d", key, got)
		}
	}
}

func TestSettings(t *testing.T) {
	base := map[string]string{"bootstrap.servers": "a:1,b:2"}
	with := func(kv ...string) map[string]string {
		out := map[string]string{"bootstrap.servers": base["bootstrap.servers"]}
		for i := 0; i < len(kv); i += 2 {
			out[kv[i]] = kv[i+1]
		}
		return out
	}
	jaas := `org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p\"w\\d";`
	for name, tc := range map[string]struct {
		props map[string]string
		key   string // of the invalid setting; "" if valid
	}{
		"plain":               {with(), ""},
		"no brokers":          {map[string]string{}, "bootstrap.servers"},
		"java keystore":       {with("security.protocol", "SSL", "ssl.truststore.location", "none.jks"), "ssl.truststore.location"},
		"unknown compression": {with("compression.type", "rar"), "compression.type"},
		"sasl":                {with("security.protocol", "SASL_PLAINTEXT", "sasl.jaas.config", jaas), ""},
		"sasl without login":  {with("security.protocol", "SASL_PLAINTEXT"), "security.protocol"},
		"property of others":  {with("max.poll.records", "7", "what.is.this", "1"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, errs := ParseSettings(tc.props)
			switch {
			case tc.key == "" && len(errs) > 0, tc.key != "" && (len(errs) != 1 || errs[0].Key != tc.key):
				t.Errorf("mistakes: %v", errs)
			case strings.Contains(s.String(), `p"w`):
				t.Error("the password is printed")
			}
		})
	}
}
