// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"bytes"
	"encoding/binary"
	"io"
	"maps"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/internal/testkit"
)

// TestPoolerDropsStartupOptions does what PgBouncer does with ignore_startup_parameters=options.
func TestPoolerDropsStartupOptions(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "CREATE TABLE a (id int PRIMARY KEY, f float8, d date); INSERT INTO a VALUES (1, 0.1::float8 + 0.2, '1970-01-03')", map[string]string{"database.sslmode": "disable"})
	w.exec("ALTER DATABASE " + w.db + " SET extra_float_digits = 0; ALTER DATABASE " + w.db + " SET datestyle = German")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer l.Close()
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forwardWithoutOptions(client, w.srv.Addr())
		}
	}()
	w.props["database.hostname"], w.props["database.port"], _ = net.SplitHostPort(l.Addr().String())
	w.exec("CREATE TABLE beat (style text)")
	maps.Copy(w.props, map[string]string{
		"table.include.list": "public.a", "heartbeat.interval.ms": "50", "heartbeat.action.query": "INSERT INTO public.beat VALUES (current_setting('datestyle'))",
	})
	r := w.start()
	defer r.stop()
	w.exec("INSERT INTO a SELECT 2, f, d FROM a")
	w.eventually("there are both rows and a heartbeat", func() bool {
		looksOften(r)
		return len(w.ofTopic("srv.public.a")) == 2 && w.scalar("SELECT count(*) > 0 FROM beat") == "t"
	})
	if got := w.scalar("SELECT min(style) FROM beat"); got != "ISO, YMD" {
		t.Errorf("the session of heartbeats has the datestyle %s", got)
	}
	for _, record := range w.ofTopic("srv.public.a") {
		if !strings.Contains(record, `"f":0.30000000000000004,"d":2}`) {
			t.Errorf("the record is %s", record)
		}
	}
}

var startupOptions = regexp.MustCompile("options\x00[^\x00]*\x00")

func forwardWithoutOptions(client net.Conn, target string) {
	defer client.Close()
	startup, err := pgtest.ReadMessage(client, 4)
	if err != nil {
		return
	}
	startup = startupOptions.ReplaceAll(startup, nil)
	binary.BigEndian.PutUint32(startup, uint32(len(startup)))
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, io.MultiReader(bytes.NewReader(startup), client))
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}
