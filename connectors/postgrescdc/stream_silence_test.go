// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/stream"
	"github.com/connectd/connectd/internal/postgres"
)

// mutterer is a server whose stream sends nothing by itself.
func mutterer(t *testing.T, script func(p *play), props map[string]string) *taskRun {
	t.Helper()
	w := newWorld(t, oneTable, map[string]string{"snapshot.mode": "no_data", postgres.KeySilenceTimeout: "1000", "status.update.interval.ms": "100"})
	for k, v := range props {
		w.props[k] = v
	}
	w.start().stop() // makes the slot
	host, port, err := net.SplitHostPort(startHostile(t, w.srv.Addr(), script))
	if err != nil {
		t.Fatal(err)
	}
	w.props["database.hostname"], w.props["database.port"] = host, port
	return w.start()
}

func (p *play) keepalive() {
	b := binary.BigEndian.AppendUint64([]byte{stream.FrameKeepalive}, p.at)
	p.copyData(append(b, make([]byte, 9)...))
}

// TestSilentServerIsDisconnected: a peer that has disappeared is detected, and one that replies
// stays connected.
func TestSilentServerIsDisconnected(t *testing.T) {
	t.Parallel()
	var streams, asked atomic.Int32
	r := mutterer(t, func(p *play) {
		streams.Add(1)
		<-p.left
		asked.Add(p.asked.Load())
	}, nil)
	defer r.stop()
	r.w.eventually("the silent connection is given up twice", func() bool {
		r.poll(50*time.Millisecond, 10)
		return streams.Load() >= 3
	})
	if n := asked.Load(); n != 2 {
		t.Errorf("the server was asked %d times on two connections", n)
	}
}

func TestResponsiveServerStaysConnected(t *testing.T) {
	t.Parallel()
	var streams, answers atomic.Int32
	r := mutterer(t, func(p *play) {
		streams.Add(1)
		for tick := time.NewTicker(10 * time.Millisecond); !p.gone; {
			select {
			case <-p.left:
				return
			case <-tick.C:
			}
			if p.asked.Swap(0) > 0 {
				p.keepalive()
				answers.Add(1)
			}
		}
	}, nil)
	defer r.stop()
	r.w.eventually("the server has answered four times", func() bool {
		r.poll(50*time.Millisecond, 10)
		return answers.Load() >= 4
	})
	if n := streams.Load(); n != 1 {
		t.Errorf("a server that answers was connected to %d times", n)
	}
}

// TestActiveServerIsNotProbed: the server's own keepalives are enough.
func TestActiveServerIsNotProbed(t *testing.T) {
	t.Parallel()
	var streams, asked, spoken atomic.Int32
	r := mutterer(t, func(p *play) {
		streams.Add(1)
		for tick := time.NewTicker(100 * time.Millisecond); !p.gone; {
			select {
			case <-p.left:
				return
			case <-tick.C:
			}
			p.keepalive()
			spoken.Add(1)
			asked.Add(p.asked.Swap(0))
		}
	}, nil)
	defer r.stop()
	r.w.eventually("three times the silence that is allowed is over", func() bool {
		r.poll(50*time.Millisecond, 10)
		return spoken.Load() >= 30
	})
	if streams.Load() != 1 || asked.Load() != 0 {
		t.Errorf("it was connected to %d times and asked %d times", streams.Load(), asked.Load())
	}
}

// TestAConnectionIsRenewed: the connection is replaced after a while, every row arrives once, and
// no transaction is interrupted.
func TestAConnectionIsRenewed(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable, map[string]string{"snapshot.mode": "no_data", settings.KeyLifetime: "200", "status.update.interval.ms": "50"})
	r := w.start()
	defer r.stop()
	pids := map[string]bool{}
	rows := 0
	for i := 0; len(pids) < 5; i++ {
		w.exec(fmt.Sprintf("INSERT INTO a SELECT g, repeat('x', 100) FROM generate_series(%d, %d) g", 1000*i+1000, 1000*i+1999))
		rows += 1000
		r.until(rows)
		w.eventually("a walsender reads the slot", func() bool {
			pid := w.scalar("SELECT coalesce(max(active_pid), 0) FROM pg_replication_slots WHERE slot_name = '" + w.props["slot.name"] + "'")
			pids[pid] = pid != "0"
			return pid != "0"
		})
		delete(pids, "0")
	}
	for i := range w.written {
		if want := fmt.Sprintf(`srv.public.a {"id":%d} c`, 1000+i); !strings.HasPrefix(line(&w.written[i]), want) {
			t.Fatalf("record %d is %s, want %s", i, line(&w.written[i]), want)
		}
	}
}
