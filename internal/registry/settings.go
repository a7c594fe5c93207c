// SPDX-License-Identifier: Apache-2.0

package registry

import (
	"crypto/tls"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javakeystore"
)

const (
	keyURL          = "schema.registry.url"
	keyBasicSource  = "basic.auth.credentials.source"
	keyUserInfo     = "basic.auth.user.info"
	keyOldUserInfo  = "schema.registry.basic.auth.user.info"
	keyBearerSource = "bearer.auth.credentials.source"
	keyBearerToken  = "bearer.auth.token"
	keyConnect      = "http.connect.timeout.ms"
	keyRead         = "http.read.timeout.ms"
	sslPrefix       = "schema.registry.ssl."
)

// keys are the supported settings of Confluent's client.
var keys = connect.Define(append(javakeystore.Keys(sslPrefix),
	connect.ListKey(keyURL, "", "Comma-separated URLs of the registry, for failover.").Require().Validate(connect.NonEmpty),
	connect.StringKey(keyBasicSource, "", "Source of user name and password: URL or USER_INFO.").Nullable(),
	connect.PasswordKey(keyUserInfo, "User name and password, separated by a colon."),
	connect.PasswordKey(keyOldUserInfo, "Older name of "+keyUserInfo+"."),
	connect.StringKey(keyBearerSource, "", "Source of the bearer token: STATIC_TOKEN.").Nullable(),
	connect.PasswordKey(keyBearerToken, "Bearer token."),
	connect.DurationKey(keyConnect, time.Minute, "Timeout for connecting.").Validate(connect.AtLeast(1)),
	connect.DurationKey(keyRead, time.Minute, "Timeout for a response.").Validate(connect.AtLeast(1)),
	connect.StringKey(sslPrefix+"protocol", "", "TLS version: TLS, TLSv1.2 or TLSv1.3.").Nullable(),
	connect.StringKey(sslPrefix+"endpoint.identification.algorithm", "https", "How the host name of the registry is verified; empty disables the check."),
)...)

// server is one of the configured URLs, without its user info.
type server struct {
	url           *url.URL
	authorization string // value of the Authorization header, "" for none
}

type settings struct {
	servers       []server
	connect, read time.Duration
	tls           *tls.Config
}

func parseSettings(props map[string]string) (settings, error) {
	c, errs := keys.Parse(props)
	// The URLs are validated below, where passwords are removed from error messages.
	for i := range errs {
		if errs[i].Key == keyURL {
			errs[i].Value = ""
		}
	}
	s := settings{connect: c.Millis(keyConnect), read: c.Millis(keyRead)}
	header, err := authorization(c)
	if err != nil {
		errs = append(errs, *err)
	}
	for _, text := range c.List(keyURL) {
		one, err := parseServer(text, header)
		if err != nil {
			errs = append(errs, *err)
			continue
		}
		s.servers = append(s.servers, one)
	}
	var more connect.ConfigErrors
	s.tls, more = tlsConfig(c)
	if errs = append(errs, more...); len(errs) > 0 {
		return s, errs
	}
	return s, nil
}

// parseServer parses a URL. Its user info is used for authentication unless other credentials
// are configured.
func parseServer(text, header string) (server, *connect.ConfigError) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return server{}, &connect.ConfigError{Key: keyURL, Value: masked(text), Rule: "must be a list of http or https URLs", Hint: "http://localhost:8081"}
	}
	if u.User != nil && header == "" {
		password, _ := u.User.Password()
		header = basic(u.User.Username(), password)
	}
	u.User, u.RawQuery, u.Fragment = nil, "", ""
	u.Path, u.RawPath = strings.TrimRight(u.Path, "/"), strings.TrimRight(u.RawPath, "/")
	return server{u, header}, nil
}

// masked hides everything before the last @ of a text that may be a URL.
func masked(text string) string {
	if i := strings.LastIndexByte(text, '@'); i >= 0 {
		return "[hidden]" + text[i:]
	}
	return text
}

// authorization returns the Authorization header for credentials configured outside of the
// URLs.
func authorization(c connect.Config) (string, *connect.ConfigError) {
	info := c.String(keyUserInfo)
	if info == "" {
		info = c.String(keyOldUserInfo)
	}
	token := c.String(keyBearerToken)
	if err := oneOf(c, keyBasicSource, "URL", "USER_INFO"); err != nil {
		return "", err
	}
	if err := oneOf(c, keyBearerSource, "STATIC_TOKEN"); err != nil {
		return "", err
	}
	source := strings.ToUpper(c.String(keyBasicSource))
	switch {
	case token != "" && source != "":
		return "", &connect.ConfigError{Key: keyBearerSource, Value: c.String(keyBearerSource), Rule: "cannot be combined with " + keyBasicSource, Hint: "set one of them"}
	case token != "":
		return "Bearer " + token, nil
	case c.String(keyBearerSource) != "":
		return "", &connect.ConfigError{Key: keyBearerToken, Rule: "must be set for " + keyBearerSource + "=STATIC_TOKEN"}
	case source == "USER_INFO" || source == "" && info != "":
		user, password, ok := strings.Cut(info, ":")
		if !ok {
			return "", &connect.ConfigError{Key: keyUserInfo, Value: "[hidden]", Rule: "must be a user name and a password, separated by a colon"}
		}
		return basic(user, password), nil
	}
	return "", nil
}

func oneOf(c connect.Config, key string, valid ...string) *connect.ConfigError {
	value := c.String(key)
	if value == "" || slices.Contains(valid, strings.ToUpper(value)) {
		return nil
	}
	return &connect.ConfigError{Key: key, Value: value, Rule: "must be one of " + strings.Join(valid, ", "), Hint: valid[len(valid)-1]}
}
