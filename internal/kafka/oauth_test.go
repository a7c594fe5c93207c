// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/internal/testkit"
)

// issuer is a token endpoint that counts its tokens.
func issuer(t *testing.T, issued *atomic.Int32) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if user, secret, _ := r.BasicAuth(); user != "me" || secret != "s\"cret" || string(body) != "grant_type=client_credentials&scope=kafka" {
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = io.WriteString(w, `{"error":"invalid_client"}`)
			return
		}
		_, _ = fmt.Fprintf(w, `{"access_token":"token-%d","expires_in":3600,"token_type":"Bearer"}`, issued.Add(1))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// TestLoginWithAccessToken connects to a broker that accepts only the token of the endpoint.
func TestLoginWithAccessToken(t *testing.T) {
	var issued, logins atomic.Int32
	l := &login{t: t}
	p := newPeer(t, 1, func(req kmsg.Request) kmsg.Response {
		switch r := req.(type) {
		case *kmsg.SASLHandshakeRequest:
			resp := kmsg.NewPtrSASLHandshakeResponse()
			resp.SupportedMechanisms = []string{"OAUTHBEARER"}
			return resp
		case *kmsg.SASLAuthenticateRequest:
			resp := kmsg.NewPtrSASLAuthenticateResponse()
			if string(r.SASLAuthBytes) != "n,,\x01auth=Bearer token-1\x01logicalCluster=lkc-1\x01\x01" {
				t.Errorf("the client sends %q", r.SASLAuthBytes)
				resp.ErrorCode = 58 // SASL_AUTHENTICATION_FAILED
			}
			logins.Add(1)
			return resp
		}
		return l.answer(req)
	})
	props := map[string]string{
		"bootstrap.servers": p.Addr().String(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": issuer(t, &issued),
		"sasl.jaas.config": `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId="me" clientSecret="s\"cret" scope="kafka" extension_logicalCluster="lkc-1";`,
	}
	s, errs := ParseSettings(props)
	testkit.Must(t, errs.OrNil())
	c, err := Open(testkit.Deadline(t), s)
	testkit.Must(t, err)
	defer func() { _ = c.Close() }()
	producer := newProducer(t, c, "")
	producer.Send(TopicPartition{Topic: "t"}, texts("a"))
	testkit.Must(t, producer.Flush(testkit.Deadline(t)))
	if issued.Load() != 1 || logins.Load() < 2 {
		t.Errorf("%d connections used %d tokens", logins.Load(), issued.Load())
	}
}

func TestAccessTokenErrors(t *testing.T) {
	var issued atomic.Int32
	endpoint := issuer(t, &issued)
	for want, set := range map[string][2]string{
		"needs the URL of a token endpoint": {"sasl.oauthbearer.client.credentials.client.id", "me"}, "needs clientId": {"sasl.oauthbearer.token.endpoint.url", endpoint},
	} {
		_, errs := ParseSettings(map[string]string{"bootstrap.servers": "k:1", "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", set[0]: set[1]})
		if len(errs) != 1 || !strings.Contains(errs.Error(), want) {
			t.Errorf("%v: %v", set, errs)
		}
	}
	s, errs := ParseSettings(map[string]string{"bootstrap.servers": "k:1", "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER",
		"sasl.oauthbearer.token.endpoint.url": endpoint, "sasl.jaas.config": `OAuthBearerLoginModule required clientId="me" clientSecret="other";`})
	testkit.Must(t, errs.OrNil())
	conf, err := s.sarama()
	testkit.Must(t, err)
	if _, err := conf.Net.SASL.TokenProvider.Token(); err == nil || !strings.Contains(err.Error(), "401 Unauthorized invalid_client") || strings.Contains(err.Error(), "other") {
		t.Errorf("a wrong secret: %v", err)
	}
}
