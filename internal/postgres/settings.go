// SPDX-License-Identifier: Apache-2.0

package postgres

import (
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
)

// KeySilenceTimeout is the setting for how long a connection may be silent.
const KeySilenceTimeout = "database.silence.timeout.ms"

// Settings define the connection to a database.
type Settings struct {
	Host, User, Password, Database            string
	Port                                      int
	TLSMode, Cert, Key, KeyPassword, RootCert string
	InitialStatements                         []string
	ConnectTimeout                            time.Duration
	Silence                                   time.Duration // before the server is considered unreachable, 0 for no limit
	QueryTimeout                              time.Duration // for catalog queries, 0 for no limit
}

// ReadSettings reads the keys database.* and connection.validation.timeout.ms, which the connector declares with its own
// descriptions. tlsMode is the valid value of database.sslmode. It calls fail for each rule between keys that is broken.
func ReadSettings(c connect.Config, tlsMode string, fail func(key, rule, hint string)) Settings {
	if (c.String("database.sslcert") == "") != (c.String("database.sslkey") == "") {
		fail("database.sslcert", "database.sslcert and database.sslkey must be set together", "")
	}
	if strings.HasPrefix(tlsMode, "verify-") && c.String("database.sslrootcert") == "" {
		fail("database.sslrootcert", "is required with database.sslmode="+tlsMode, "set the file with the certificate authorities")
	}
	return Settings{
		Host: c.String("database.hostname"), Port: c.Int("database.port"), User: c.String("database.user"),
		Password: c.String("database.password"), Database: c.String("database.dbname"),
		TLSMode: tlsMode, Cert: c.String("database.sslcert"), Key: c.String("database.sslkey"),
		KeyPassword: c.String("database.sslpassword"), RootCert: c.String("database.sslrootcert"),
		InitialStatements: splitStatements(c.String("database.initial.statements")), ConnectTimeout: c.Millis("connection.validation.timeout.ms"),
		QueryTimeout: c.Millis("database.query.timeout.ms"), Silence: c.Millis(KeySilenceTimeout),
	}
}

// splitStatements splits at semicolons; two semicolons are an escaped one.
func splitStatements(list string) []string {
	var out []string
	for _, s := range strings.Split(strings.ReplaceAll(list, ";;", "\x00"), ";") {
		if s = strings.TrimSpace(strings.ReplaceAll(s, "\x00", ";")); s != "" {
			out = append(out, s)
		}
	}
	return out
}

// Address returns host and port of the server.
func (s *Settings) Address() string {
	return net.JoinHostPort(s.Host, strconv.Itoa(s.Port))
}
