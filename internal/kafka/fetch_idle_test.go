// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/kafka/wire"
	"github.com/connectd/connectd/internal/testkit"
)

// counting counts the open connections to a broker, and its Fetch requests.
type counting struct{ open, polls, fetches atomic.Int32 }

func (n *counting) Dial(network, addr string) (net.Conn, error) {
	raw, err := net.Dial(network, addr)
	if err != nil {
		return nil, err
	}
	n.open.Add(1)
	return &countedConn{Conn: raw, n: n}, nil
}

type countedConn struct {
	net.Conn
	n    *counting
	once sync.Once
}

func (c *countedConn) Close() error {
	c.once.Do(func() { c.n.open.Add(-1) })
	return c.Conn.Close()
}

func (c *countedConn) Write(b []byte) (int, error) {
	if len(b) > 14 && binary.BigEndian.Uint16(b[4:]) == wire.KeyFetch {
		client := int(binary.BigEndian.Uint16(b[12:]))
		if wait := binary.BigEndian.Uint32(b[14+client+4:]); wait > 0 {
			c.n.polls.Add(1)
		} else {
			c.n.fetches.Add(1)
		}
	}
	return c.Conn.Write(b)
}

// consume polls in the background until the test ends, and sends each value to the result.
func consume(t *testing.T, f *Fetcher) <-chan string {
	values := make(chan string, 1000)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			runs, err := f.Poll(t.Context())
			for _, r := range runs {
				if r.Err != nil {
					values <- r.Err.Error()
				}
				for i := range r.Records {
					values <- string(r.Records[i].Value)
				}
			}
			if err != nil || t.Context().Err() != nil {
				return
			}
		}
	}()
	t.Cleanup(func() { <-done; f.Close() })
	return values
}

func wantValue(t *testing.T, values <-chan string, want string) {
	t.Helper()
	select {
	case got := <-values:
		if got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	case <-testkit.Deadline(t).Done():
		t.Fatalf("no record; want %q", want)
	}
}

func write(t *testing.T, p *Producer, tp TopicPartition, values ...string) {
	t.Helper()
	p.Send(tp, texts(values...))
	if err := p.Flush(testkit.Deadline(t)); err != nil {
		t.Fatal(err)
	}
}

// watched returns how many partitions of idle fetchers the cluster watches.
func (c *Cluster) watched() (n int) {
	c.idle.mu.Lock()
	defer c.idle.mu.Unlock()
	for _, w := range c.idle.open {
		w.mu.Lock()
		n += len(w.waiters)
		w.mu.Unlock()
	}
	return n
}

func TestIdleFetchersHaveNoConnections(t *testing.T) {
	t.Parallel()
	n := &counting{}
	c := openThrough(t, brokertest.Start(t), n)
	const fetchers = 40
	topic, p := newTopic(t, c, fetchers/2), newProducer(t, c, "")
	var values []<-chan string
	at := func(i int) TopicPartition { return TopicPartition{Topic: topic, Partition: int32(i / 2)} } // two read each partition
	for i := range fetchers {
		f := c.NewFetcher(FetcherOptions{})
		f.Assign(TopicOffset{TopicPartition: at(i)})
		values = append(values, consume(t, f))
	}
	const shared = 6 // bootstrap, metadata, produce, fetches without waiting, and two to watch
	idle := func() bool { return c.watched() == fetchers && n.open.Load() <= shared }
	testkit.Eventually(t, "idle fetchers", idle)
	for round := range 3 {
		for i := 0; i < fetchers; i += 2 {
			write(t, p, at(i), fmt.Sprint(round))
		}
		for i := range fetchers {
			wantValue(t, values[i], fmt.Sprint(round))
		}
	}
	testkit.Eventually(t, "connections of busy fetchers", func() bool {
		for i := range 10 {
			write(t, p, at(i), "more")
		}
		for i := range 10 {
			wantValue(t, values[i], "more")
			wantValue(t, values[i], "more")
		}
		return n.open.Load() > shared
	})
	testkit.Eventually(t, "idle fetchers", idle)
}

// A long poll that returns at once because of records that may not be read yet would never end.
func TestIdleFetchersWaitForAnOpenTransaction(t *testing.T) {
	t.Parallel()
	n := &counting{}
	c := openThrough(t, brokertest.Start(t), n)
	tp := TopicPartition{Topic: newTopic(t, c, 1)}
	p := newProducer(t, c, brokertest.Name(t, "txn"))
	f := c.NewFetcher(FetcherOptions{})
	f.Assign(TopicOffset{TopicPartition: tp})
	values := consume(t, f)
	testkit.Eventually(t, "an idle fetcher", func() bool { return c.watched() == 1 })
	write(t, p, tp, "a")
	polls, fetches := n.polls.Load(), n.fetches.Load()
	start := time.Now()
	testkit.Eventually(t, "further polls", func() bool {
		if len(values) > 0 {
			t.Fatalf("got %q, although the transaction is open", <-values)
		}
		return n.polls.Load() >= polls+3
	})
	if n.fetches.Load() != fetches || len(values) > 0 {
		t.Errorf("%d fetches and %d records of an open transaction", n.fetches.Load()-fetches, len(values))
	}
	if most := int32(time.Since(start)/recentWait) + 10; n.polls.Load()-polls > most {
		t.Errorf("%d polls, want at most %d", n.polls.Load()-polls, most)
	}
	if err := p.Commit(testkit.Deadline(t)); err != nil {
		t.Fatal(err)
	}
	wantValue(t, values, "a")
}

func TestIdlePartitionsAreMovedAndRemoved(t *testing.T) {
	t.Parallel()
	c := openCluster(t)
	topic, p := newTopic(t, c, 2), newProducer(t, c, "")
	one, two := TopicPartition{Topic: topic}, TopicPartition{Topic: topic, Partition: 1}
	write(t, p, one, "a", "b")
	write(t, p, two, "c")
	f := c.NewFetcher(FetcherOptions{})
	rest := func(watched int) {
		t.Helper()
		testkit.Eventually(t, "an idle fetcher", func() bool {
			runs, err := f.TryPoll()
			if err != nil || len(runs) > 0 {
				t.Fatalf("got %v, %v", runs, err)
			}
			return c.watched() == watched
		})
	}
	f.Assign(TopicOffset{TopicPartition: one, Offset: 2}, TopicOffset{TopicPartition: two, Offset: 1})
	rest(2)
	f.Assign(TopicOffset{TopicPartition: one, Offset: 1})
	if got := poll(t, f, 1)[one]; len(got) != 1 || got[0] != "b" {
		t.Errorf("after moving the partition: %q", got)
	}
	rest(2)
	f.Remove(two)
	write(t, p, two, "d")
	rest(1)
	f.Pause(one)
	write(t, p, one, "e")
	rest(0)
	f.Resume(one)
	if got := poll(t, f, 1)[one]; len(got) != 1 || got[0] != "e" {
		t.Errorf("after the pause: %q", got)
	}
	rest(1)
	f.Close()
	if n := c.watched(); n != 0 {
		t.Errorf("%d partitions are watched after Close", n)
	}
}

func TestIdleFetchersNoticeDeletedTopics(t *testing.T) {
	t.Parallel()
	c := openCluster(t)
	tp := TopicPartition{Topic: newTopic(t, c, 1)}
	f := c.NewFetcher(FetcherOptions{})
	defer f.Close()
	f.Assign(TopicOffset{TopicPartition: tp})
	testkit.Eventually(t, "an idle fetcher", func() bool {
		_, err := f.TryPoll()
		return err != nil || c.watched() == 1
	})
	if err := c.DeleteTopic(testkit.Deadline(t), tp.Topic); err != nil {
		t.Fatal(err)
	}
	if runs, err := f.Poll(testkit.Deadline(t)); err != nil || len(runs) != 1 || !errors.Is(runs[0].Err, ErrUnknownTopic) {
		t.Errorf("got %v, %v", runs, err)
	}
}

func TestIdleFetchersFollowTheLeader(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(old *peer){
		"resigned": func(*peer) {},
		"died": func(old *peer) {
			_ = old.Close()
			old.mu.Lock()
			defer old.mu.Unlock()
			for _, c := range old.conns {
				_ = c.Close()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			var moved atomic.Bool
			broker := func(id int32) *peer {
				return newPeer(t, id, func(req kmsg.Request) kmsg.Response {
					r, ok := req.(*kmsg.FetchRequest)
					switch {
					case !ok:
						return nil
					case moved.Load() != (id == 2):
						return fetched(6, -1, nil) // NOT_LEADER_OR_FOLLOWER
					case id == 2 && r.Topics[0].Partitions[0].FetchOffset == 0:
						return fetched(0, 1, batchOf(0, 0, "a"))
					}
					return fetched(0, int64(id-1), nil) // without waiting, which must not cause a busy loop
				})
			}
			first, second := broker(1), broker(2)
			first.others = append(first.others, second)
			second.others, second.lead = first.others, 1
			c := first.open()
			f := c.NewFetcher(FetcherOptions{})
			f.Assign(TopicOffset{TopicPartition: TopicPartition{Topic: "t"}})
			values := consume(t, f)
			testkit.Eventually(t, "an idle fetcher", func() bool { return c.watched() == 1 })
			for _, p := range first.others {
				p.mu.Lock()
				p.lead = 2
				p.mu.Unlock()
			}
			moved.Store(true)
			leave(first)
			wantValue(t, values, "a")
		})
	}
}
