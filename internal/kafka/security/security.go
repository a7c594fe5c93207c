// SPDX-License-Identifier: Apache-2.0

package security

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javakeystore"
	"github.com/connectd/connectd/internal/java/javatls"
)

// Keys returns the client properties that Configure reads.
func Keys() []connect.ConfigKey {
	return append(slices.Concat(javakeystore.Keys("ssl."), oauthKeys, kerberosKeys),
		connect.StringKey("security.protocol", "PLAINTEXT", "Encryption and authentication.").
			Validate(connect.OneOf("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")),
		connect.StringKey("sasl.mechanism", "PLAIN", "How to authenticate.").
			Validate(connect.OneOf("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI")),
		connect.PasswordKey("sasl.jaas.config", "User name and password, or client id and secret, in the JAAS format of the Java client."),
		connect.StringKey("ssl.endpoint.identification.algorithm", "https", "How the broker's host name is verified; empty disables the check."),
	)
}

// Configure configures TLS and SASL according to security.protocol.
func Configure(conf *sarama.Config, c connect.Config) error {
	protocol := strings.ToUpper(c.String("security.protocol"))
	if strings.HasSuffix(protocol, "SSL") {
		t, err := tlsConfig(c)
		if err != nil {
			return err
		}
		conf.Net.TLS.Enable, conf.Net.TLS.Config = true, t
	}
	if !strings.HasPrefix(protocol, "SASL") {
		return nil
	}
	mechanism := strings.ToUpper(c.String("sasl.mechanism"))
	if !c.Has("sasl.mechanism") && strings.Contains(c.String("sasl.jaas.config"), kerberosModule) {
		mechanism = sarama.SASLTypeGSSAPI // the default of the Java client
	}
	if mechanism == sarama.SASLTypeGSSAPI {
		login, err := kerberos(c)
		conf.Net.SASL.Enable, conf.Net.SASL.Mechanism, conf.Net.SASL.GSSAPI = true, sarama.SASLTypeGSSAPI, login
		return err
	}
	if mechanism == sarama.SASLTypeOAuth {
		tokens, err := newTokens(c)
		conf.Net.SASL.Enable, conf.Net.SASL.Mechanism, conf.Net.SASL.TokenProvider = true, sarama.SASLTypeOAuth, tokens
		return err
	}
	user, password, err := jaas(c.String("sasl.jaas.config"))
	if err != nil {
		return err
	}
	conf.Net.SASL.Enable, conf.Net.SASL.User, conf.Net.SASL.Password = true, user, password
	switch mechanism {
	case "PLAIN":
		conf.Net.SASL.Mechanism = sarama.SASLTypePlaintext
	default:
		conf.Net.SASL.Mechanism = sarama.SASLMechanism(mechanism)
		conf.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return newSCRAMClient(mechanism) }
	}
	return nil
}

var (
	jaasUser     = regexp.MustCompile(`\busername\s*=\s*("(?:[^"\\]|\\.)*"|[^\s;]+)`)
	jaasPassword = regexp.MustCompile(`\bpassword\s*=\s*("(?:[^"\\]|\\.)*"|[^\s;]+)`)
)

// jaas extracts user name and password from sasl.jaas.config.
func jaas(line string) (user, password string, err error) {
	u, p := jaasUser.FindStringSubmatch(line), jaasPassword.FindStringSubmatch(line)
	if u == nil || p == nil {
		return "", "", fmt.Errorf("sasl.jaas.config must hold username=\"…\" and password=\"…\"")
	}
	return unquote(u[1]), unquote(p[1]), nil
}

func unquote(s string) string {
	if len(s) >= 2 && s[0] == '"' {
		s = strings.NewReplacer(`\"`, `"`, `\\`, `\`).Replace(s[1 : len(s)-1])
	}
	return s
}

func tlsConfig(c connect.Config) (*tls.Config, error) {
	t := &tls.Config{MinVersion: tls.VersionTLS12}
	if errs := javakeystore.Load(t, c, "ssl."); len(errs) > 0 {
		return nil, errs
	}
	if c.String("ssl.endpoint.identification.algorithm") == "" {
		javatls.TrustAnyName(t)
	}
	return t, nil
}

// User returns the name that the brokers give to a client, unless they have rules of their own for it.
func User(conf *sarama.Config) string {
	switch login := conf.Net.SASL; {
	case login.Enable && login.Mechanism == sarama.SASLTypeGSSAPI:
		name, _, _ := strings.Cut(login.GSSAPI.Username, "/") // the default of sasl.kerberos.principal.to.local.rules
		return name
	case login.Enable && login.Mechanism == sarama.SASLTypeOAuth:
		return tokenSubject(login.TokenProvider)
	case login.Enable:
		return login.User
	}
	if conf.Net.TLS.Enable && len(conf.Net.TLS.Config.Certificates) > 0 {
		var subject pkix.RDNSequence
		leaf := conf.Net.TLS.Config.Certificates[0].Leaf
		if _, err := asn1.Unmarshal(leaf.RawSubject, &subject); err == nil {
			return subject.String()
		}
	}
	return "ANONYMOUS"
}

// jaasValue matches the options of a login module.
var jaasValue = regexp.MustCompile(`([\w.]+)\s*=\s*("(?:[^"\\]|\\.)*"|[^\s;]+)`)

// jaasOptions returns the options of the login module in sasl.jaas.config.
func jaasOptions(line string) map[string]string {
	options := map[string]string{}
	for _, m := range jaasValue.FindAllStringSubmatch(line, -1) {
		options[m[1]] = unquote(m[2])
	}
	return options
}
