// SPDX-License-Identifier: Apache-2.0

package client

import (
	"crypto/tls"
	"net/http"
	"os"

	"github.com/connectd/connectd/internal/exit"
)

// CertificateVariable is the environment variable with a PEM file that has a client certificate and its key.
const CertificateVariable = "CONNECTD_CERTIFICATE"

// withCertificate returns an HTTP client that uses the certificate of the environment, if there is one.
func withCertificate() (*http.Client, error) {
	path := os.Getenv(CertificateVariable)
	if path == "" {
		return http.DefaultClient, nil
	}
	pair, err := tls.LoadX509KeyPair(path, path)
	if err != nil {
		return nil, exit.Invalidf("%s: %w", CertificateVariable, err)
	}
	return &http.Client{Transport: &http.Transport{
		Proxy:             http.ProxyFromEnvironment,
		TLSClientConfig:   &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}},
		DisableKeepAlives: true, // a command makes few requests
	}}, nil
}
