// SPDX-License-Identifier: Apache-2.0

package deletes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/postgres"
)

// Rows are keys of one table that no longer have a row.
type Rows struct {
	Plan *table.Plan
	Keys [][]byte
	// Deleted reports that the delete of the key has been written, but not its tombstone.
	Deleted bool
	// Last reports that there are no more keys.
	Last bool
	Err  error
}

// Finder finds keys without a row in the topics of tables.
type Finder struct {
	s       *settings.Settings
	log     *slog.Logger
	schemas *table.EnvelopeSchemas
	// worker are the client properties of the worker's own cluster.
	worker  map[string]string
	keys    *offset.StaleKeys
	started chan struct{} // closed by Start
	Found   chan Rows
	// MaxKeyBytes limits the memory for keys in bytes; 0 for maxKeyBytes.
	MaxKeyBytes int
	seed        maphash.Seed
	doubted     sync.Map // topics
}

const (
	maxKeyBytes = 64 << 20 // of one topic that are in memory
	keyOverhead = 64       // bytes of an entry besides its key
	keysAtOnce  = 1000     // in one Rows
)

// NewFinder returns a finder for the tables that keys names. worker are the client properties of the
// worker's own cluster.
func NewFinder(s *settings.Settings, log *slog.Logger, sc *table.EnvelopeSchemas, worker map[string]string, keys *offset.StaleKeys) *Finder {
	return &Finder{s: s, log: log, schemas: sc, worker: worker, keys: keys, started: make(chan struct{}), Found: make(chan Rows, 1)}
}

// Start lets Run read the topics. It must be called only once.
func (f *Finder) Start() { close(f.started) }

// Run waits for Start and sends the keys to Found. The final Rows has Last set or an error.
func (f *Finder) Run(ctx context.Context) {
	select {
	case <-f.started:
		err := f.read(ctx)
		f.send(ctx, Rows{Last: err == nil, Err: err})
	case <-ctx.Done():
	}
}

// Doubt notes that not all deletes can be written to a topic. It may be called from any goroutine.
func (f *Finder) Doubt(topic, why string) {
	if _, known := f.doubted.Swap(topic, true); !known {
		f.log.Info("not all missing deletes can be found", "topic", topic, "reason", why)
	}
}

// Doubts reports whether Doubt was called for a topic.
func (f *Finder) Doubts(topic string) bool {
	_, found := f.doubted.Load(topic)
	return found
}

func (f *Finder) send(ctx context.Context, rows Rows) bool {
	select {
	case f.Found <- rows:
		return true
	case <-ctx.Done():
		return false
	}
}

// openCluster connects to the worker's own cluster.
func openCluster(ctx context.Context, s *settings.Settings, worker map[string]string) (*kafka.Cluster, error) {
	props := maps.Clone(worker)
	if props == nil {
		props = map[string]string{}
	}
	props["client.id"] = s.Topics.Prefix + "-deletes"
	settings, errs := kafka.ParseSettings(props)
	if err := errs.OrNil(); err != nil {
		return nil, err
	}
	return kafka.Open(ctx, settings)
}

// MarkTopics returns the end offsets of the tables' topics, except for empty topics. Tables with
// snapshot.select.statement.overrides are left out, because all rows that the statement does
// not select would count as deleted.
func MarkTopics(ctx context.Context, s *settings.Settings, worker map[string]string, tables []server.CapturedTable) (*offset.StaleKeys, error) {
	cluster, err := openCluster(ctx, s, worker)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	existing, err := cluster.Topics(ctx)
	if err != nil {
		return nil, err
	}
	k := &offset.StaleKeys{Before: map[string]offset.TopicMark{}}
	for _, c := range tables {
		topic := s.TopicOf(c.Name)
		if _, found := slices.BinarySearch(existing, topic); !found {
			continue
		}
		if _, custom := s.Statement(c.Name.Schema, c.Name.Table); custom {
			continue
		}
		if _, shared := k.Before[topic]; shared {
			return nil, fmt.Errorf("table %s shares topic %s with another table, so the topic does not show which of its rows were deleted; set %s=false", c.Name, topic, settings.KeyLostDeletes)
		}
		mark, err := markTopic(ctx, cluster, topic)
		if err != nil {
			return nil, err
		}
		if slices.Max(mark.Ends) > 0 {
			k.Before[topic] = mark
		}
	}
	if len(k.Before) == 0 {
		return nil, nil
	}
	if n := k.Size(); n > maxOffsetBytes {
		return nil, fmt.Errorf("the end offsets of %d topics take %d bytes in each source offset, limit %d; set %s=false, or split the tables across several connectors", len(k.Before), n, maxOffsetBytes, settings.KeyLostDeletes)
	}
	return k, nil
}

// markTopic returns the end offsets of a topic, including uncommitted records of an earlier run of the
// task.
func markTopic(ctx context.Context, cluster *kafka.Cluster, name string) (offset.TopicMark, error) {
	topic, err := cluster.Topic(ctx, name)
	if err != nil {
		return offset.TopicMark{}, err
	}
	at, err := cluster.ListOffsets(ctx, name, partitions(int(topic.Partitions)), kafka.Latest, kafka.ReadUncommitted)
	mark := offset.TopicMark{ID: topic.ID[:], Ends: make([]int64, topic.Partitions)}
	for p, end := range at {
		mark.Ends[p] = end
	}
	return mark, err
}

func partitions(n int) []int32 {
	ps := make([]int32, n)
	for p := range ps {
		ps[p] = int32(p)
	}
	return ps
}

func (f *Finder) read(ctx context.Context) error {
	plans, err := f.plans(ctx)
	if err != nil {
		return err
	}
	cluster, err := openCluster(ctx, f.s, f.worker)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if plan := plans[f.keys.Topic]; plan != nil && !f.send(ctx, Rows{Plan: plan, Keys: [][]byte{f.keys.Open}, Deleted: true}) {
		return ctx.Err()
	}
	f.seed = maphash.MakeSeed()
	for _, name := range slices.Sorted(maps.Keys(f.keys.Before)) {
		if plans[name] == nil {
			f.Doubt(name, "the table of this topic has no key or no longer exists")
			continue
		}
		if err := f.topic(ctx, cluster, plans[name], f.keys.Before[name]); err != nil {
			return err
		}
	}
	return nil
}

// plans returns the current plans of the marked tables that have a key, by topic.
func (f *Finder) plans(ctx context.Context) (map[string]*table.Plan, error) {
	conn, err := server.OpenSQL(ctx, f.s, server.RoleCatalog)
	if err != nil {
		return nil, err
	}
	defer postgres.CloseConn(conn.PgConn())
	tables, err := server.CapturedTables(ctx, f.s, conn.PgConn())
	if err != nil {
		return nil, err
	}
	catalog, err := table.LoadTypes(ctx, conn)
	if err != nil {
		return nil, err
	}
	planner, out := table.NewPlanner(f.s, f.schemas, catalog), map[string]*table.Plan{}
	for _, c := range tables {
		if _, marked := f.keys.Before[f.s.TopicOf(c.Name)]; !marked {
			continue
		}
		known, err := table.Load(ctx, conn, c.ID)
		if err != nil {
			return nil, fmt.Errorf("look up table %s: %w", c.Name, err)
		}
		restrict, err := table.LoadRestriction(ctx, f.s, conn.PgConn(), c)
		if err != nil {
			return nil, err
		}
		plan, err := planner.Plan(table.RelationOf(c, known, restrict), known)
		if err != nil {
			return nil, err
		}
		if plan.KeySchema != nil {
			out[plan.Topic] = plan
		}
	}
	return out, nil
}

// topic finds the keys of a table's topic whose latest record is before the mark.
func (f *Finder) topic(ctx context.Context, cluster *kafka.Cluster, plan *table.Plan, mark offset.TopicMark) error {
	topic, err := cluster.Topic(ctx, plan.Topic)
	if errors.Is(err, kafka.ErrUnknownTopic) || err == nil && !bytes.Equal(topic.ID[:], mark.ID) {
		return nil // the topic and its records were deleted
	}
	if err != nil {
		return err
	}
	ps := partitions(int(topic.Partitions))
	starts, err := cluster.ListOffsets(ctx, plan.Topic, ps, kafka.Earliest, kafka.ReadUncommitted)
	if err != nil {
		return err
	}
	for p := range mark.Ends {
		if starts[int32(p)] > 0 {
			f.Doubt(plan.Topic, "the topic no longer has its first records")
			break
		}
	}
	return f.readShard(ctx, cluster, plan, ps, mark.Ends, 0, 0)
}

// errTooManyKeys reports that the keys of a shard take too much memory.
var errTooManyKeys = errors.New("too many keys")

// readShard finds the keys whose hash ends with the given bits. If they take too much memory, the shard is
// split in two, which are read one after the other.
func (f *Finder) readShard(ctx context.Context, cluster *kafka.Cluster, plan *table.Plan, ps []int32, before []int64, bits int, low uint64) error {
	keys := keyStates{before: before, most: f.MaxKeyBytes}
	if keys.most == 0 {
		keys.most = maxKeyBytes
	}
	_, err := cluster.Replay(ctx, plan.Topic, ps, nil, func(p int32, rec *kafka.Record) error {
		if rec.Key == nil && !f.Doubts(plan.Topic) {
			f.Doubt(plan.Topic, "the topic has records without a key, of truncates or from before its table had one")
		}
		if rec.Key == nil || maphash.Bytes(f.seed, rec.Key)&(1<<bits-1) != low {
			return nil
		}
		return keys.note(p, rec)
	})
	if errors.Is(err, errTooManyKeys) {
		if err := f.readShard(ctx, cluster, plan, ps, before, bits+1, low); err != nil {
			return err
		}
		return f.readShard(ctx, cluster, plan, ps, before, bits+1, low|1<<bits)
	}
	if err != nil {
		return err
	}
	for some := range slices.Chunk(keys.stale(), keysAtOnce) {
		if !f.send(ctx, Rows{Plan: plan, Keys: some}) {
			return ctx.Err()
		}
	}
	return nil
}

// keyStates finds the keys of a topic that no longer have a row. If partitions were added to the topic,
// a key may be in several of them, and the order of its records is unknown. A delete may then be
// written twice, but never missed.
type keyStates struct {
	// before has the end offsets of the partitions from before the snapshot.
	before []int64
	// at has, by key, the partition whose latest record before the snapshot is not a tombstone, or written
	// if the key has a later record.
	at         map[string]int32
	size, most int
}

const written = -1

func (k *keyStates) note(p int32, rec *kafka.Record) error {
	in, known := k.at[string(rec.Key)]
	switch {
	case int(p) >= len(k.before) || rec.Offset >= k.before[p]:
		in = written
	case rec.Value == nil && known && in == p:
		delete(k.at, string(rec.Key))
		k.size -= len(rec.Key) + keyOverhead
		return nil
	case rec.Value == nil || known:
		return nil
	default:
		in = p
	}
	if !known {
		if k.size += len(rec.Key) + keyOverhead; k.size > k.most && len(k.at) > 0 {
			return errTooManyKeys
		}
	}
	if k.at == nil {
		k.at = map[string]int32{}
	}
	k.at[string(rec.Key)] = in
	return nil
}

func (k *keyStates) stale() [][]byte {
	var out [][]byte
	for key, in := range k.at {
		if in != written {
			out = append(out, []byte(key))
		}
	}
	slices.SortFunc(out, bytes.Compare)
	return out
}

// maxOffsetBytes limits the size of offset.StaleKeys, which is part of each source offset during the
// snapshot.
const maxOffsetBytes = 256 << 10
