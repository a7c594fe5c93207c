// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/testkit"
)

// TestAuditLogEndsOnlyWithATrace sets each logger to each level, on a worker whose file has log.level=OFF.
func TestAuditLogEndsOnlyWithATrace(t *testing.T) {
	for _, logger := range []string{"root", "audit", "rest", "connector", "connector.billing", "org.apache.kafka.connect", "org"} {
		for _, name := range []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"} {
			level, _ := logging.ParseLevel(name)
			var log bytes.Buffer
			levels := &logging.Levels{}
			levels.Set("OFF")
			s := New(Options{Plugins: &connect.Plugins{}, Levels: levels, Log: slog.New(levels.Handler(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: logging.Everything})))})
			s.SetHerder(partsOf(&tenants{}))
			for range 2 { // the second time, it may be off already
				log.Reset()
				ask(s, "PUT", "/admin/loggers/"+logger, `{"level":"`+name+`"}`)
				if want := "logger=" + logger + " status=200 new_level=" + logging.LevelName(level); !strings.Contains(log.String(), want) {
					t.Errorf("the log has %q, want %s", log.String(), want)
				}
			}
			ask(s, "PUT", "/connectors/billing/pause", "")
			ask(s, "PUT", "/connector-plugins/x/config/validate", `{"name":"billing"}`)
			for _, line := range []string{`pause" connector=billing`, `validate" connector=billing`} {
				if off := logger == "audit" && level > slog.LevelInfo; strings.Contains(log.String(), line) == off {
					t.Errorf("with %s at %s, the log has %q", logger, name, log.String())
				}
			}
		}
	}
}

// A change with scope=cluster leaves a trace on the other workers too.
func TestAuditLogHasChangesFromOtherWorkers(t *testing.T) {
	var log bytes.Buffer
	levels := &logging.Levels{}
	s := New(Options{Plugins: &connect.Plugins{}, Levels: levels, Log: slog.New(levels.Handler(slog.NewTextHandler(&log, nil)))})
	h := &herder{keys: [][]byte{[]byte("0123456789abcdef0123456789abcdef")}}
	s.SetHerder(partsOf(h))
	const body = `{"level":"OFF"}`
	r := httptest.NewRequest("POST", internalPath+"loggers/audit", strings.NewReader(body))
	testkit.Must(t, s.signed.Sign(h, r, h.URL(), []byte(body)))
	s.mux.ServeHTTP(httptest.NewRecorder(), r)
	if got := log.String(); !strings.Contains(got, "user=WORKER") || !strings.Contains(got, "logger=audit status=200 new_level=OFF") {
		t.Errorf("the log has %q", got)
	}
}

// snapshotting is a herder whose sources are in an incremental snapshot.
type snapshotting struct{ tenants }

func (*snapshotting) Positions(context.Context, string) ([]connect.Position, error) {
	return []connect.Position{{Offset: connect.Map([]connect.MapEntry{
		{Key: connect.String("lsn"), Value: connect.Int64(17)}, {Key: connect.String("connectd_incremental"), Value: connect.String(`{"after":["key-marker"]}`)},
	})}}, nil
}

func TestKeysInOffsetsNeedTheRightForRecords(t *testing.T) {
	s, _ := protected(t)
	s.herder = partsOf(&snapshotting{})
	for user, shown := range map[string]bool{"viewer": false, "ops": false, "support": true, "admin": true} {
		body := askAs(s, user, "GET", "/connectors/orders-in/offsets", "").Body.String()
		if strings.Contains(body, "key-marker") != shown || !strings.Contains(body, `"lsn":17`) {
			t.Errorf("%s gets %s", user, body)
		}
	}
}
