// SPDX-License-Identifier: Apache-2.0

package javakeystore

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// stored returns a file that testdata/create.sh has created.
func stored(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name))
	testkit.Must(t, err)
	return data
}

func TestKeyPairs(t *testing.T) {
	for file, keyPassword := range map[string]string{"key.jks": "key-pw", "key.p12": "", "key-legacy.p12": "store-pw", "key-openssl.p12": ""} {
		text, err := KeyPair(stored(t, file), "store-pw", keyPassword)
		if err != nil {
			t.Errorf("%s: %v", file, err)
			continue
		}
		pair, err := tls.X509KeyPair(text, text)
		if err != nil || len(pair.Certificate) != 2 || pair.Leaf.Subject.CommonName != "server" {
			t.Errorf("%s has %d certificates: %v", file, len(pair.Certificate), err)
		}
		if again, err := KeyPair(text, "", ""); err != nil || string(again) != string(text) {
			t.Errorf("PEM is changed: %v", err)
		}
	}
	text, err := KeyPair(stored(t, "key-encrypted.pem"), "", "key-pw")
	if err == nil {
		_, err = tls.X509KeyPair(text, text)
	}
	if err != nil {
		t.Errorf("an encrypted key in PEM: %v", err)
	}
}

func TestTruststores(t *testing.T) {
	for _, file := range []string{"trust.jks", "trust.p12", "trust-legacy.p12", "trust-open.p12"} {
		password := "store-pw"
		if file == "trust-open.p12" {
			password = ""
		}
		text, err := Trusted(stored(t, file), password)
		if err != nil || strings.Count(string(text), "BEGIN CERTIFICATE") != 1 || !x509.NewCertPool().AppendCertsFromPEM(text) {
			t.Errorf("%s: %v\n%s", file, err, text)
		}
	}
	// A certificate that Go rejects is left out, alone or with others.
	odd := "\xfe\xed\xfe\xed\x00\x00\x00\x02\x00\x00\x00\x01\x00\x00\x00\x02\x00\x01a" + strings.Repeat("\x00", 8) + "\x00\x05X.509\x00\x00\x00\x01?" + strings.Repeat("\x00", 20)
	text, err := Trusted([]byte(odd), "")
	testkit.Must(t, err)
	good, err := Trusted(stored(t, "trust.jks"), "")
	if pool := x509.NewCertPool(); err != nil || pool.AppendCertsFromPEM(text) || !pool.AppendCertsFromPEM(append(text, good...)) {
		t.Errorf("with an odd certificate, the others are useless: %v", err)
	}
	if _, err := Trusted(stored(t, "trust.jks"), ""); err != nil {
		t.Errorf("without the password, which JKS needs for the digest only: %v", err)
	}
}

func TestWrongPasswordsAndFormats(t *testing.T) {
	for _, file := range []string{"key.jks", "key.p12", "key-legacy.p12", "key-openssl.p12", "trust.jks", "trust.p12", "trust-legacy.p12"} {
		if _, err := Trusted(stored(t, file), "other"); !errors.Is(err, errPassword) {
			t.Errorf("%s with a wrong password: %v", file, err)
		}
	}
	if _, err := KeyPair(stored(t, "key.jks"), "store-pw", "other"); !errors.Is(err, errPassword) {
		t.Errorf("a wrong password of the key: %v", err)
	}
	for text, want := range map[string]string{"": "unknown format", "\xce\xce\xce\xce": "unknown format", "\xfe\xed\xfe\xed\x00": "truncated", "0\x03\x02\x01\x03": "parse PKCS12"} {
		if _, err := Trusted([]byte(text), ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
	if _, err := KeyPair(stored(t, "trust.p12"), "store-pw", ""); err == nil || !strings.Contains(err.Error(), "no private key") {
		t.Errorf("a truststore as keystore: %v", err)
	}
}

// FuzzStores checks that damaged files are errors.
func FuzzStores(f *testing.F) {
	for _, file := range []string{"key.jks", "trust.jks", "trust-open.p12", "key.p12"} {
		f.Add(stored(f, file))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		_, _ = Trusted(data, "")
		_, _ = KeyPair(data, "", "store-pw")
	})
}
