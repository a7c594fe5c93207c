// SPDX-License-Identifier: Apache-2.0

package security

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
)

// The settings of OAUTHBEARER with the grant client_credentials (KIP-768 and KIP-1139).
const (
	tokenEndpoint  = "sasl.oauthbearer.token.endpoint.url"
	tokenScope     = "sasl.oauthbearer.scope"
	tokenClient    = "sasl.oauthbearer.client.credentials.client.id"
	tokenSecret    = "sasl.oauthbearer.client.credentials.client.secret"
	tokenTimeout   = 10 * time.Second
	maxTokenAnswer = 1 << 20
)

var oauthKeys = []connect.ConfigKey{
	connect.StringKey(tokenEndpoint, "", "URL that issues access tokens for OAUTHBEARER.").Nullable(),
	connect.StringKey(tokenScope, "", "Scope of the access token; scope in sasl.jaas.config is the same.").Nullable(),
	connect.StringKey(tokenClient, "", "Client id for the token endpoint; clientId in sasl.jaas.config is the same.").Nullable(),
	connect.PasswordKey(tokenSecret, "Client secret for the token endpoint; clientSecret in sasl.jaas.config is the same."),
}

// tokens fetches access tokens, and reuses each for most of its lifetime.
type tokens struct {
	endpoint, client, secret, scope string
	extensions                      map[string]string

	mu      sync.Mutex
	token   string
	renewAt time.Time
}

// newTokens reads the settings.
func newTokens(c connect.Config) (*tokens, error) {
	t := &tokens{endpoint: c.String(tokenEndpoint), extensions: map[string]string{}}
	options := jaasOptions(c.String("sasl.jaas.config"))
	for name, value := range options {
		if name, ok := strings.CutPrefix(name, "extension_"); ok {
			t.extensions[name] = value
		}
	}
	t.client, t.secret = cmp.Or(c.String(tokenClient), options["clientId"]), cmp.Or(c.String(tokenSecret), options["clientSecret"])
	t.scope = cmp.Or(c.String(tokenScope), options["scope"])
	u, err := url.Parse(t.endpoint)
	switch {
	case err != nil || u.Scheme != "https" && u.Scheme != "http":
		return nil, fmt.Errorf("sasl.mechanism=OAUTHBEARER needs the URL of a token endpoint in %s", tokenEndpoint)
	case t.client == "" || t.secret == "":
		return nil, fmt.Errorf("sasl.mechanism=OAUTHBEARER needs clientId=\"…\" and clientSecret=\"…\" in sasl.jaas.config, or %s and %s", tokenClient, tokenSecret)
	}
	return t, nil
}

// Token returns a valid token.
func (t *tokens) Token() (*sarama.AccessToken, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !time.Now().Before(t.renewAt) {
		token, lifetime, err := t.fetch()
		if err != nil {
			return nil, fmt.Errorf("fetch an access token from %s: %w", t.endpoint, err)
		}
		t.token, t.renewAt = token, time.Now().Add(lifetime*8/10)
	}
	return &sarama.AccessToken{Token: t.token, Extensions: t.extensions}, nil
}

func (t *tokens) fetch() (token string, lifetime time.Duration, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), tokenTimeout)
	defer cancel()
	form := url.Values{"grant_type": {"client_credentials"}}
	if t.scope != "" {
		form.Set("scope", t.scope)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, t.endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return "", 0, err
	}
	r.SetBasicAuth(t.client, t.secret)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Accept", "application/json")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	var answer struct {
		Token    string `json:"access_token"`
		Lifetime int64  `json:"expires_in"` // in seconds
		Error    string `json:"error"`
	}
	err = json.NewDecoder(io.LimitReader(resp.Body, maxTokenAnswer)).Decode(&answer)
	switch {
	case resp.StatusCode != http.StatusOK:
		return "", 0, fmt.Errorf("%s %s", resp.Status, answer.Error)
	case err != nil:
		return "", 0, fmt.Errorf("read the response: %w", err)
	case answer.Token == "":
		return "", 0, fmt.Errorf("the response has no access_token")
	}
	return answer.Token, time.Duration(answer.Lifetime) * time.Second, nil
}

// tokenSubject returns the subject of an access token, which brokers use by default.
func tokenSubject(p sarama.AccessTokenProvider) string {
	const unknown = "SUBJECT-OF-TOKEN"
	token, err := p.Token()
	if err != nil {
		return unknown
	}
	parts := strings.Split(token.Token, ".")
	if len(parts) != 3 {
		return unknown
	}
	var claims struct {
		Subject string `json:"sub"`
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Subject == "" {
		return unknown
	}
	return claims.Subject
}
