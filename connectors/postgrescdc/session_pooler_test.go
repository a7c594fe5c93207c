// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"bytes"
	"encoding/binary"
	"io"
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
	r := w.start()
	defer r.stop()
	r.until(1)
	w.exec("INSERT INTO a SELECT 2, f, d FROM a")
	r.until(2)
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
