// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/connectd/connectd/internal/kafka/security"
	"github.com/connectd/connectd/internal/textfile"
)

// jaasEntry is an entry of a JAAS file with a single login module.
type jaasEntry struct{ module, options string }

var (
	jaasOption  = regexp.MustCompile(`-Djava\.security\.auth\.login\.config=("[^"]*"|\S+)`)
	krb5Option  = regexp.MustCompile(`-Djava\.security\.krb5\.conf=("[^"]*"|\S+)`)
	jaasComment = regexp.MustCompile(`(?s)/\*.*?\*/|(?m:^\s*//[^\n]*$)`)
	jaasEntries = regexp.MustCompile(`([\w.-]+)\s*\{\s*([\w.$]+)((?:"(?:[^"\\]|\\.)*"|[^"}])*)\}`)
)

var errNoJAAS = errors.New("needs a JAAS file: set the environment variable KAFKA_OPTS=-Djava.security.auth.login.config=FILE")

// readJAAS returns the entries of the JAAS file that KAFKA_OPTS names, and its path. Scripts of Kafka pass these
// options to Java.
func readJAAS(kafkaOpts string) (entries map[string]jaasEntry, path string, err error) {
	option := jaasOption.FindStringSubmatch(kafkaOpts)
	if option == nil {
		return nil, "", errNoJAAS
	}
	path = strings.Trim(option[1], `"`)
	text, err := textfile.Read(path)
	if err != nil {
		return nil, path, fmt.Errorf("read the JAAS file: %w", err)
	}
	entries = map[string]jaasEntry{}
	for _, m := range jaasEntries.FindAllStringSubmatch(jaasComment.ReplaceAllString(string(text), ""), -1) {
		entries[m[1]] = jaasEntry{m[2], strings.TrimSpace(m[3])}
	}
	return entries, path, nil
}

// jaasLogin returns the login of Kafka clients from the JAAS file, in the form of sasl.jaas.config; "" if there is
// none, or if the settings have one.
func jaasLogin(props map[string]string, kafkaOpts string) (string, error) {
	if !strings.HasPrefix(strings.ToUpper(props["security.protocol"]), "SASL") || props["sasl.jaas.config"] != "" {
		return "", nil
	}
	entries, _, err := readJAAS(kafkaOpts)
	entry, found := entries["KafkaClient"]
	if errors.Is(err, errNoJAAS) || err == nil && !found {
		return "", nil // the client reports that sasl.jaas.config is missing
	}
	return entry.module + " " + entry.options, err
}

// useKerberosConfig lets Kafka clients use the krb5.conf that KAFKA_OPTS names, unless KRB5_CONFIG names one.
func useKerberosConfig(kafkaOpts string) error {
	option := krb5Option.FindStringSubmatch(kafkaOpts)
	if option == nil || os.Getenv(security.KerberosConfig) != "" {
		return nil
	}
	return os.Setenv(security.KerberosConfig, strings.Trim(option[1], `"`))
}
