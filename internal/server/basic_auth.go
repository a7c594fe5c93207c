// SPDX-License-Identifier: Apache-2.0

package server

import (
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/textfile"
)

var jaasFile = regexp.MustCompile(`\bfile\s*=\s*(?:"([^"]*)"|([^\s;]+))`)

const fileLoginModule = "org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule"

// basicAuth returns the check of user and password for the REST API, or nil if everybody has access. The passwords
// are in the file that the JAAS file in KAFKA_OPTS names.
func basicAuth(s config.Settings, kafkaOpts string) (func(user, password string) bool, error) {
	if len(s.List("rest.extension.classes")) == 0 {
		return nil, nil
	}
	entries, path, err := readJAAS(kafkaOpts)
	if err != nil {
		return nil, err
	}
	entry, found := entries["KafkaConnect"]
	switch {
	case !found:
		return nil, fmt.Errorf("%s has no entry KafkaConnect { … };", path)
	case entry.module != fileLoginModule:
		return nil, fmt.Errorf("%s: login module %s is not supported; use %s", path, entry.module, fileLoginModule)
	}
	file := jaasFile.FindStringSubmatch(entry.options)
	if file == nil {
		return nil, fmt.Errorf("%s: the login module has no option file=\"…\"", path)
	}
	passwords, err := readPasswords(file[1] + file[2])
	return check(passwords), err
}

// readPasswords reads a file with lines of the form user=password. An empty file and an empty password are errors. Kafka
// Connect lets everybody in then.
func readPasswords(path string) (map[string]string, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("read the passwords: %w", err)
	}
	passwords, err := config.ParseProperties(string(text))
	if err != nil {
		return nil, fmt.Errorf("read the passwords: %w", err)
	}
	if len(passwords) == 0 {
		return nil, fmt.Errorf("%s has no lines of the form user=password", path)
	}
	for _, user := range slices.Sorted(maps.Keys(passwords)) {
		if passwords[user] == "" {
			return nil, fmt.Errorf("%s: user %q has no password: the lines have the form user=password", path, user)
		}
	}
	return passwords, nil
}

// check returns whether a user has a password.
func check(passwords map[string]string) func(user, password string) bool {
	return func(user, password string) bool {
		want, known := passwords[user]
		a, b := sha256.Sum256([]byte(password)), sha256.Sum256([]byte(want))
		return subtle.ConstantTimeCompare(a[:], b[:]) == 1 && known
	}
}

// roles reads the rights of the users of the REST API; nil if everybody can do everything. passwords says that users have
// passwords.
func (d *Daemon) roles(passwords bool) (*access.Roles, error) {
	path := d.settings.String(config.RolesFile)
	if path == "" {
		return nil, nil
	}
	if !passwords && !slices.ContainsFunc(d.listeners, func(l restListener) bool { return l.certificates != tls.NoClientCert }) {
		return nil, errors.New("all users would be anonymous: set rest.extension.classes for passwords, or ssl.client.auth for client certificates")
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("read the roles: %w", err)
	}
	roles, err := access.ParseRoles(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return roles, nil
}
