// SPDX-License-Identifier: Apache-2.0

package registry

import (
	"crypto/tls"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javakeystore"
	"github.com/connectd/connectd/internal/java/javatls"
)

// tlsConfig reads the TLS settings.
func tlsConfig(c connect.Config) (*tls.Config, connect.ConfigErrors) {
	var errs connect.ConfigErrors
	t := &tls.Config{MinVersion: tls.VersionTLS12}
	switch protocol := c.String(sslPrefix + "protocol"); strings.ToUpper(protocol) {
	case "", "TLS":
	case "TLSV1.3":
		t.MinVersion = tls.VersionTLS13
	case "TLSV1.2":
		t.MaxVersion = tls.VersionTLS12
	default:
		errs = append(errs, connect.ConfigError{Key: sslPrefix + "protocol", Value: protocol, Rule: "must be one of TLS, TLSv1.2, TLSv1.3", Hint: "TLSv1.3"})
	}
	errs = append(errs, javakeystore.Load(t, c, sslPrefix)...)
	if c.String(sslPrefix+"endpoint.identification.algorithm") == "" {
		javatls.TrustAnyName(t)
	}
	return t, errs
}
