// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

func TestSessionIsRenewedOnTheConnection(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certified.TLS.Certificates})
	testkit.Must(t, err)
	broker := sarama.NewMockBrokerListener(t, 1, listener)
	defer broker.Close()
	broker.SetHandlerByMap(map[string]sarama.MockResponse{
		"ApiVersionsRequest":      sarama.NewMockApiVersionsResponse(t).SetApiKeys([]sarama.ApiVersionsResponseKey{{ApiKey: 17, MaxVersion: 1}, {ApiKey: 18, MaxVersion: 3}, {ApiKey: 36, MaxVersion: 1}}), // itself and SASL
		"SaslHandshakeRequest":    sarama.NewMockSaslHandshakeResponse(t).SetEnabledMechanisms([]string{sarama.SASLTypePlaintext}),
		"SaslAuthenticateRequest": sarama.NewMockSaslAuthenticateResponse(t).SetSessionLifetimeMs(1),
		"ProduceRequest":          sarama.NewMockProduceResponse(t),
	})
	logins := func() (n int) {
		for _, exchange := range broker.History() {
			if _, ok := exchange.Request.(*sarama.SaslAuthenticateRequest); ok {
				n++
			}
		}
		return n
	}
	conf := sarama.NewConfig()
	conf.Version = sarama.V3_6_0_0
	conf.Net.TLS.Enable, conf.Net.TLS.Config = true, certified.Client().Transport.(*http.Transport).TLSClientConfig
	conf.Net.SASL.Enable, conf.Net.SASL.User, conf.Net.SASL.Password = true, "me", "secret"
	l, err := Dial(conf, broker.Addr())
	testkit.Must(t, err)
	defer l.Shutdown()
	produce := func() {
		t.Helper()
		_, err := l.Produce(requestOf(connect.TopicPartition{Topic: "t"}))
		testkit.Must(t, err)
	}
	produce()
	before := logins()
	testkit.Eventually(t, "the connection logs in again", func() bool {
		l.lastReauth = time.Time{}
		produce()
		return logins() > before
	})
}

func TestShutdownFailsPendingRequests(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer silent.Close()
	conf := sarama.NewConfig()
	conf.ApiVersionsRequest, conf.Net.ReadTimeout = false, time.Hour
	l, err := Dial(conf, silent.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Shutdown()
	var w requestWriter
	req, err := w.request("", requestOf(connect.TopicPartition{Topic: "t"}))
	if err != nil {
		t.Fatal(err)
	}
	first, err := l.write(req)
	if err != nil {
		t.Fatal(err)
	}
	second, err := l.write(req)
	if err != nil {
		t.Fatal(err)
	}
	var g errgroup.Group
	for _, at := range []pendingResponse{first, second} {
		g.Go(func() error {
			err := l.read(at, 100, func([]byte) (time.Duration, error) { return 0, errors.New("unexpected response") })
			if !errors.Is(err, net.ErrClosed) {
				return err
			}
			return nil
		})
	}
	l.Shutdown()
	if err := g.Wait(); err != nil {
		t.Errorf("read: %v", err)
	}
	if _, err := l.write(req); !errors.Is(err, net.ErrClosed) {
		t.Errorf("write afterwards: %v", err)
	}
}
