// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/kafka/security"
	"github.com/connectd/connectd/internal/testkit"
)

func TestKerberosSettings(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		testkit.Must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	system, keytab := file("krb5.conf", "[libdefaults]\n default_realm = HOME\n"), file("client.keytab", "")
	const module = "com.sun.security.auth.module.Krb5LoginModule required "
	for _, c := range []struct{ name, krb5, mechanism, jaas, want string }{
		{"principal with realm", system, "GSSAPI", module + `useKeyTab=true storeKey=true keyTab="` + keytab + `" principal="kafka-client/host@OTHER";`, "kafka-client/host OTHER"},
		{"default realm and mechanism", "none:" + system, "", module + `useKeyTab=true keyTab="` + keytab + `" principal="me";`, "me HOME"},
		{"ticket cache", system, "gssapi", module + `useTicketCache=true ticketCache="FILE:` + keytab + `";`, "- HOME"},
		{"no krb5.conf", dir + "/none", "GSSAPI", module + "useKeyTab=true;", "set the environment variable KRB5_CONFIG"},
		{"missing keytab", system, "GSSAPI", module + `useKeyTab=true keyTab="` + dir + `/none" principal="me";`, "no such file"},
		{"no principal", system, "GSSAPI", module + `useKeyTab=true keyTab="` + keytab + `";`, `needs principal="name@REALM"`},
		{"no credentials", system, "GSSAPI", module + `principal="me";`, "needs useKeyTab=true or useTicketCache=true"},
		{"another module", system, "GSSAPI", `x.PlainLoginModule required username="a" password="secret";`, "needs com.sun.security.auth.module.Krb5LoginModule"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv(security.KerberosConfig, c.krb5)
			props := map[string]string{"bootstrap.servers": "k:1", "security.protocol": "SASL_SSL", "sasl.kerberos.service.name": "kafka", "sasl.jaas.config": c.jaas}
			if c.mechanism != "" {
				props["sasl.mechanism"] = c.mechanism
			}
			s, errs := ParseSettings(props)
			if len(errs) > 0 {
				if !strings.Contains(errs.Error(), c.want) || strings.Contains(errs.Error(), "secret") {
					t.Errorf("error %v, want %s", errs, c.want)
				}
				return
			}
			conf, err := s.sarama()
			testkit.Must(t, err)
			testkit.Must(t, conf.Validate())
			login := conf.Net.SASL.GSSAPI
			if got := login.Username + " " + login.Realm; got != c.want || login.ServiceName != "kafka" || conf.Net.SASL.Mechanism != sarama.SASLTypeGSSAPI {
				t.Errorf("the login is %+v, want %s", login, c.want)
			}
		})
	}
	t.Setenv(security.KerberosConfig, system)
	_, errs := ParseSettings(map[string]string{"bootstrap.servers": "k:1", "security.protocol": "SASL_SSL", "sasl.mechanism": "GSSAPI", "sasl.jaas.config": module + "useKeyTab=true;"})
	if len(errs) == 0 || !strings.Contains(errs.Error(), "sasl.kerberos.service.name") {
		t.Errorf("without a service name: %v", errs)
	}
}
