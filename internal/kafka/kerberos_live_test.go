// SPDX-License-Identifier: Apache-2.0

//go:build kerberos

package kafka

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/connectd/connectd/internal/kafka/security"
	"github.com/connectd/connectd/internal/testkit"
)

// TestKerberos connects to an Apache Kafka broker with GSSAPI: `make test-long AREA=kerberos`.
func TestKerberos(t *testing.T) {
	dir := os.Getenv("CONNECTD_TEST_KERBEROS")
	t.Setenv(security.KerberosConfig, filepath.Join(dir, "krb5.conf"))
	for _, principal := range []string{"client@CONNECTD.TEST", "client"} {
		s, errs := ParseSettings(map[string]string{
			"bootstrap.servers": "localhost:29195", "security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.service.name": "kafka",
			"sasl.jaas.config": `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="` + dir + `/client.keytab" principal="` + principal + `";`,
		})
		testkit.Must(t, errs.OrNil())
		testkit.Eventually(t, "the broker answers "+principal, func() bool {
			var pool Clusters
			cluster, release, err := pool.Get(testkit.Deadline(t), s)
			if err != nil {
				t.Log(err) // it is starting
				return false
			}
			defer release()
			_, err = cluster.Topics(testkit.Deadline(t))
			return err == nil
		})
	}
}
