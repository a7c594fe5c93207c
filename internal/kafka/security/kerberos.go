// SPDX-License-Identifier: Apache-2.0

package security

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/IBM/sarama"
	"github.com/jcmturner/gokrb5/v8/config"

	"github.com/connectd/connectd/connect"
)

// Settings of GSSAPI.
const (
	kerberosService = "sasl.kerberos.service.name"
	kerberosModule  = "Krb5LoginModule"
	// KerberosConfig is the environment variable with the path of krb5.conf, as for the programs of MIT Kerberos.
	KerberosConfig = "KRB5_CONFIG"
)

var kerberosKeys = []connect.ConfigKey{
	connect.StringKey(kerberosService, "", "Kerberos principal name that Kafka runs as, such as kafka. serviceName in sasl.jaas.config is the same.").Nullable(),
}

// kerberos reads the settings of GSSAPI: the options of Krb5LoginModule in sasl.jaas.config, and krb5.conf.
func kerberos(c connect.Config) (sarama.GSSAPIConfig, error) {
	line := c.String("sasl.jaas.config")
	options := jaasOptions(line)
	out := sarama.GSSAPIConfig{
		ServiceName: cmp.Or(c.String(kerberosService), options["serviceName"]), KerberosConfigPath: kerberosConfigPath(), AuthType: sarama.KRB5_KEYTAB_AUTH,
		DisablePAFXFAST: true, // Active Directory refuses requests for it
	}
	if !strings.Contains(line, kerberosModule) {
		return out, errors.New(`sasl.mechanism=GSSAPI needs com.sun.security.auth.module.Krb5LoginModule in sasl.jaas.config, with useKeyTab=true, keyTab="…" and principal="…"`)
	}
	if out.ServiceName == "" {
		return out, fmt.Errorf("sasl.mechanism=GSSAPI needs %s, such as kafka", kerberosService)
	}
	system, err := config.Load(out.KerberosConfigPath)
	if err != nil {
		return out, fmt.Errorf("read the Kerberos configuration %s: %w: set the environment variable %s to the path of krb5.conf", out.KerberosConfigPath, err, KerberosConfig)
	}
	file := ""
	switch {
	case strings.EqualFold(options["useKeyTab"], "true"):
		out.KeyTabPath = strings.TrimPrefix(cmp.Or(options["keyTab"], os.Getenv("KRB5_KTNAME"), "/etc/krb5.keytab"), "FILE:")
		file = out.KeyTabPath
	case strings.EqualFold(options["useTicketCache"], "true"):
		out.AuthType = sarama.KRB5_CCACHE_AUTH
		out.CCachePath = strings.TrimPrefix(cmp.Or(options["ticketCache"], os.Getenv("KRB5CCNAME"), fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid())), "FILE:")
		file = out.CCachePath
	default:
		return out, errors.New("Krb5LoginModule in sasl.jaas.config needs useKeyTab=true or useTicketCache=true")
	}
	if f, err := os.Open(file); err != nil {
		return out, fmt.Errorf("Krb5LoginModule in sasl.jaas.config: %w", err)
	} else if err := f.Close(); err != nil {
		return out, err
	}
	out.Username, out.Realm, _ = strings.Cut(options["principal"], "@")
	out.Realm = cmp.Or(out.Realm, system.LibDefaults.DefaultRealm)
	if out.AuthType == sarama.KRB5_CCACHE_AUTH {
		out.Username = cmp.Or(out.Username, "-") // is in the cache, but the library requires it
		out.Realm = cmp.Or(out.Realm, "-")
	}
	if out.Username == "" || out.Realm == "" {
		return out, errors.New(`Krb5LoginModule in sasl.jaas.config needs principal="name@REALM"`)
	}
	return out, nil
}

// kerberosConfigPath returns the path of krb5.conf: the first file in KRB5_CONFIG that exists.
func kerberosConfigPath() string {
	paths := filepath.SplitList(os.Getenv(KerberosConfig))
	for _, path := range paths {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return strings.Join(append(paths, "/etc/krb5.conf")[:1], "")
}
