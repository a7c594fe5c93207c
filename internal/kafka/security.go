// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"crypto/tls"
	"fmt"
	"regexp"
	"strings"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javakeystore"
	"github.com/connectd/connectd/internal/java/javatls"
)

// secure configures TLS and SASL according to security.protocol.
func (s Settings) secure(conf *sarama.Config, c connect.Config) error {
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
