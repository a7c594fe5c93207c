// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/kafka/security"
	"github.com/connectd/connectd/internal/testkit"
)

// TestLoginFromJAASFile checks that clients log in as with the scripts of Kafka, whose workers can have their login
// outside of the worker file.
func TestLoginFromJAASFile(t *testing.T) {
	const line = `org.apache.kafka.common.security.plain.PlainLoginModule required username="me" password="a}b\"c";`
	opts := "-Djava.security.auth.login.config=" + write(t, "jaas.conf", "/* KafkaClient { x.Y required; }; */\nKafkaServer { a.B required; };\nKafkaClient {\n "+line+"\n};\n")
	sasl := map[string]string{"bootstrap.servers": "k:1", "security.protocol": "SASL_SSL"}
	login, err := jaasLogin(sasl, opts)
	if err != nil || login != line {
		t.Errorf("the login is %s, %v", login, err)
	}
	sasl["sasl.jaas.config"] = login
	_, errs := kafka.ParseSettings(sasl)
	testkit.Must(t, errs.OrNil())
	for name, props := range map[string]map[string]string{"no SASL": {}, "a login in the settings": sasl} {
		if login, err := jaasLogin(props, opts); login != "" || err != nil {
			t.Errorf("%s: %q, %v", name, login, err)
		}
	}
	delete(sasl, "sasl.jaas.config")
	if login, err := jaasLogin(sasl, "-Xmx1g"); login != "" || err != nil {
		t.Errorf("without a JAAS file: %q, %v", login, err)
	}
	if _, err := jaasLogin(sasl, "-Djava.security.auth.login.config=none"); err == nil || !strings.Contains(err.Error(), "read the JAAS file") {
		t.Errorf("a missing JAAS file: %v", err)
	}
}

func TestKerberosConfigOfJava(t *testing.T) {
	for set, want := range map[string]string{"": "/a b/krb5.conf", "/own": "/own"} {
		t.Setenv(security.KerberosConfig, set)
		testkit.Must(t, useKerberosConfig(`-Xmx1g -Djava.security.krb5.conf="/a b/krb5.conf" -Dx=y`))
		if got := os.Getenv(security.KerberosConfig); got != want {
			t.Errorf("with %q, clients use %s, want %s", set, got, want)
		}
	}
}
