// SPDX-License-Identifier: Apache-2.0

package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

// Replayer replays the error records of a worker's connectors.
type Replayer struct {
	Catalog *catalog.Catalog
	Cluster *kafka.Cluster
	// Offsets has the marks of the records that were replayed.
	Offsets *topics.Offsets
	Topics  *topicadmin.Admin
}

const (
	// maxReplay and maxReplayBytes end a request for all records. It can exceed them by replayPage records of each partition.
	maxReplay      = 10_000
	maxReplayBytes = 32 << 20
	replayPage     = 200
)

// ReplayRequest selects error records of a connector.
type ReplayRequest struct {
	// Records are the positions of records in the dead letter queue, as partition:offset. All selects those that can
	// be replayed and were not yet.
	Records []string `json:"records,omitempty"`
	All     bool     `json:"all,omitempty"`
	// Next continues a request for all records. It is the member of the same name in the previous response.
	Next string `json:"next,omitempty"`
	// To is a topic to write them to, instead of the ones that they came from.
	To string `json:"to,omitempty"`
	// DryRun only returns what would be replayed.
	DryRun bool `json:"dry_run,omitempty"`
	// Readable reports whether the user may read all records of a topic; nil if so for all. From another dead letter queue, only
	// records that name the connector are replayed.
	Readable func(topic string) bool `json:"-"`
}

// Replay is the response to a ReplayRequest.
type Replay struct {
	Topic   string         `json:"topic"`
	Records []ReplayRecord `json:"records"`
	// Next is set if there are further records: the request can be repeated with it. It ends where the queue ended at the
	// first request, so that records which fail again are not replayed over and over.
	Next string `json:"next,omitempty"`
}

// ReplayRecord is an error record, with the topic and partition that it goes to, or the reason why it does not.
type ReplayRecord struct {
	Record string `json:"record"`
	To     string `json:"to,omitempty"`
	Reason string `json:"reason,omitempty"`

	from  browse.RawRecord
	since int64 // the queue has no other record between this offset and the record
	to    kafka.TopicPartition
}

// errReplayed is the reason for records that a request does not replay again.
var errReplayed = errors.New("it has already been replayed")

// Replay writes error records of a connector to the topics that they came from, so that the connector reads them again. The
// same transaction marks them as replayed, and they are not replayed a second time. If a record that was chosen cannot be
// replayed, nothing is.
func (p *Replayer) Replay(ctx context.Context, name string, q ReplayRequest) (Replay, error) {
	defer p.Catalog.Lock(name)()
	r, err := p.newRun(ctx, name, q.To)
	if err != nil {
		return Replay{}, err
	}
	r.shared = q.Readable != nil && !q.Readable(r.queue)
	found, next, err := r.find(ctx, q)
	if err != nil {
		return Replay{}, err
	}
	out := Replay{Topic: r.queue, Records: []ReplayRecord{}, Next: next}
	sent := 0
	for _, f := range found {
		if err := r.check(ctx, &f); err != nil {
			if !q.All {
				return Replay{}, problem.BadRequest("Record %s of %s cannot be replayed: %v", f.Record, r.queue, err)
			}
			f.Reason = err.Error()
		} else {
			sent++
		}
		out.Records = append(out.Records, f)
	}
	if q.DryRun || sent == 0 {
		return out, nil
	}
	return out, r.write(ctx, out.Records)
}

// run is one request about the error records of a connector.
type run struct {
	*Replayer
	name, queue string
	to          string // the topic that the request names; "" for none
	id          kafka.TopicID
	partitions  int32
	done        map[int32]OffsetSet
	foreign     bool // the connector reads a different cluster
	shared      bool // the queue may have records that the user must not read
	internal    []string
	topics      map[string]kafka.Topic // that records go to
}

func (p *Replayer) newRun(ctx context.Context, name, to string) (*run, error) {
	s, err := p.Catalog.Find(name)
	if err != nil {
		return nil, err
	}
	r := &run{Replayer: p, name: name, queue: p.Catalog.Queue(s.Config), to: to, topics: map[string]kafka.Topic{}, foreign: s.Config["source.cluster.bootstrap.servers"] != ""}
	if r.queue == "" {
		return nil, problem.BadRequest("Connector %s has no dead letter queue: errors.deadletterqueue.topic.name is not set", name)
	}
	t, err := r.Cluster.Topic(ctx, r.queue)
	if err != nil {
		return nil, r.Topics.Problem(ctx, "read", r.queue, err)
	}
	r.id, r.partitions = t.ID, t.Partitions
	if to != "" {
		if to == r.queue {
			return nil, problem.BadRequest("Topic %s is the dead letter queue itself: name one that the connector reads", to)
		}
		if err := r.Topics.Writable(to); err != nil {
			return nil, err
		}
		if _, err := r.Cluster.Topic(ctx, to); err != nil {
			return nil, r.Topics.Problem(ctx, "write to", to, err)
		}
	}
	r.internal = r.Catalog.RepartitionTopics(name, s.Config)
	r.done, err = r.replayed(ctx, name, r.queue, r.id)
	return r, err
}

// find reads the records that a request selects. next is where a further request for all records continues.
func (r *run) find(ctx context.Context, q ReplayRequest) (found []ReplayRecord, next string, err error) {
	if q.All == (len(q.Records) > 0) {
		return nil, "", problem.BadRequest("Either records, as a list of partition:offset, or all must be set")
	}
	if q.All {
		return r.findAll(ctx, q.Next)
	}
	for _, text := range slices.Compact(slices.Sorted(slices.Values(q.Records))) {
		at, err := browse.ParsePositions(text)
		if err != nil || len(at) != 1 {
			return nil, "", problem.BadRequest("Record %q must be of the form partition:offset", text)
		}
		for p := range at {
			if p >= r.partitions {
				return nil, "", problem.BadRequest("Record %s: topic %s has no partition %d, only %d partitions", text, r.queue, p, r.partitions)
			}
		}
		some, err := browse.Raw(ctx, r.Cluster, r.queue, at, 1)
		if err != nil {
			return nil, "", r.Topics.Problem(ctx, "read", r.queue, err)
		}
		if len(some) == 0 || position(some[0]) != text {
			return nil, "", problem.BadRequest("Topic %s has no record %s", r.queue, text)
		}
		found = append(found, ReplayRecord{Record: text, from: some[0], since: some[0].Offset})
	}
	return found, "", nil
}

// findAll reads records that were not replayed yet, from the beginning of the queue or from next.
func (r *run) findAll(ctx context.Context, next string) (found []ReplayRecord, rest string, err error) {
	unread, err := r.unread(ctx, next)
	if err != nil {
		return nil, "", err
	}
	for size := 0; len(found) < maxReplay && size < maxReplayBytes && len(unread) > 0; {
		from, read := map[int32]int64{}, map[int32]bool{}
		for p, offsets := range unread {
			from[p] = offsets.from
		}
		some, err := browse.Raw(ctx, r.Cluster, r.queue, from, replayPage)
		if err != nil {
			return nil, "", r.Topics.Problem(ctx, "read", r.queue, err)
		}
		for _, raw := range some {
			offsets := unread[raw.Partition]
			if raw.Offset > offsets.to {
				continue
			}
			if !r.done[raw.Partition].Has(raw.Offset) {
				found = append(found, ReplayRecord{Record: position(raw), from: raw, since: offsets.from})
				size += len(raw.Key) + len(raw.Value)
			}
			unread[raw.Partition], read[raw.Partition] = offsetRange{raw.Offset + 1, offsets.to}, true
		}
		maps.DeleteFunc(unread, func(p int32, offsets offsetRange) bool { return !read[p] || offsets.from > offsets.to })
	}
	return found, formatRanges(unread), nil
}

// unread returns the offsets that a request for all records has to read, by partition.
func (r *run) unread(ctx context.Context, next string) (map[int32]offsetRange, error) {
	if next != "" {
		out, err := parseRanges(next)
		if err != nil || slices.Max(slices.Collect(maps.Keys(out))) >= r.partitions {
			return nil, problem.BadRequest("next must be that of the previous response, not %q", next)
		}
		return out, nil
	}
	partitions := make([]int32, r.partitions)
	for p := range partitions {
		partitions[p] = int32(p)
	}
	ends, err := r.Cluster.ListOffsets(ctx, r.queue, partitions, kafka.Latest, kafka.ReadCommitted)
	if err != nil {
		return nil, r.Topics.Problem(ctx, "read", r.queue, err)
	}
	out := map[int32]offsetRange{}
	for p, end := range ends {
		if from := r.done[p].first(); from < end {
			out[p] = offsetRange{from, end - 1}
		}
	}
	return out, nil
}

func position(r browse.RawRecord) string { return fmt.Sprintf("%d:%d", r.Partition, r.Offset) }

// check finds out where a record goes. The error is the rule that it breaks.
func (r *run) check(ctx context.Context, f *ReplayRecord) error {
	header := map[string]string{}
	for _, h := range f.from.Headers {
		header[h.Key] = string(h.Value)
	}
	if of := header["__connect.errors.connector.name"]; of != "" && of != r.name {
		return fmt.Errorf("it belongs to connector %s", of)
	} else if of == "" && r.shared {
		return errors.New("it does not name this connector, and the user has no right for all records of the topic")
	}
	if r.done[f.from.Partition].Has(f.from.Offset) {
		return errReplayed
	}
	if header["__connectd.errors.truncated"] != "" {
		return errors.New("it was truncated, since it was too large for the dead letter queue")
	}
	if r.to != "" {
		f.to, f.To = kafka.TopicPartition{Topic: r.to, Partition: connect.NoPartition}, r.to
		return nil
	}
	topic, partition, err := r.origin(header)
	if err != nil {
		return fmt.Errorf("%w. Name a topic for it with to", err)
	}
	t, err := r.topic(ctx, topic)
	if err != nil {
		return fmt.Errorf("it comes from topic %s: %w", topic, err)
	}
	if partition >= t.Partitions {
		partition = connect.NoPartition // the topic was created again with fewer
	}
	f.to, f.To = kafka.TopicPartition{Topic: topic, Partition: partition}, topic
	return nil
}

// topic returns the metadata of a topic, which it fetches once for all records. Topics that only the worker writes are
// errors.
func (r *run) topic(ctx context.Context, name string) (kafka.Topic, error) {
	if t, known := r.topics[name]; known {
		return t, nil
	}
	if err := r.Topics.Writable(name); err != nil {
		return kafka.Topic{}, err
	}
	t, err := r.Cluster.Topic(ctx, name)
	if err == nil {
		r.topics[name] = t
	}
	return t, err
}

// origin returns the topic partition that a record was read from.
func (r *run) origin(header map[string]string) (topic string, partition int32, err error) {
	topic, number := header["__connect.errors.topic"], header["__connect.errors.partition"]
	if source := header["__connectd.source.partition"]; source != "" { // topic is then the one that it was going to
		v, err := connectjson.Parse(new(connect.Arena), []byte(source))
		name, _ := v.Get("topic")
		p, _ := v.Get("partition")
		if err != nil || name.Kind() != connect.KindString || !p.IsInt() {
			return "", 0, fmt.Errorf("it does not come from a topic, but from %s", source)
		}
		topic, number = name.Str(), strconv.FormatInt(p.Int(), 10)
	}
	n, err := strconv.ParseInt(number, 10, 32)
	switch {
	case topic == "":
		return "", 0, errors.New("it has no headers that say where it comes from: errors.deadletterqueue.context.headers.enable was not set")
	case header["__connectd.errors.timer"] != "" || err != nil || n < 0:
		return "", 0, errors.New("it was made by a transform, so that no topic has it")
	case slices.Contains(r.internal, topic):
		return "", 0, fmt.Errorf("it comes from %s, an internal topic between two transforms", topic)
	case r.foreign:
		return "", 0, fmt.Errorf("it comes from topic %s of a different cluster, which the transaction cannot include", topic)
	}
	return topic, int32(n), nil
}

// write produces the records and marks them, in one transaction.
func (r *run) write(ctx context.Context, records []ReplayRecord) error {
	queues, done := map[kafka.TopicPartition][]kafka.Record{}, map[int32]OffsetSet{}
	for _, f := range records {
		if f.Reason != "" {
			continue
		}
		out := f.from.Record
		out.Headers = slices.DeleteFunc(slices.Clone(out.Headers), func(h kafka.Header) bool {
			return strings.HasPrefix(h.Key, "__connect.errors.") || strings.HasPrefix(h.Key, "__connectd.")
		})
		to := f.to
		if to.Partition == connect.NoPartition {
			t, err := r.topic(ctx, to.Topic)
			if err != nil {
				return r.Topics.Problem(ctx, "write to", to.Topic, err)
			}
			to.Partition = int32(f.from.Offset % int64(t.Partitions))
			if out.Key != nil {
				to.Partition = kafka.PartitionFor(out.Key, t.Partitions)
			}
		}
		queues[to] = append(queues[to], out)
		done[f.from.Partition] = append(done[f.from.Partition], offsetRange{f.since, f.from.Offset})
	}
	var marks []connect.Position
	for _, p := range slices.Sorted(maps.Keys(done)) {
		marks = append(marks, connect.Position{
			Partition: replayPartition(r.queue, r.id, p),
			Offset:    connect.Map([]connect.MapEntry{connect.Member("replayed", connect.String(r.done[p].with(done[p]).String()))}),
		})
	}
	err := r.Offsets.Write(ctx, r.Catalog.Group+"-"+r.name+"-replay", replayKey(r.name), marks, func(ctx context.Context, p *kafka.Producer) error {
		for to, rs := range queues {
			p.Send(to, rs)
		}
		return p.Flush(ctx)
	})
	if err != nil {
		return problem.Internal("Cannot replay the records: %v", err)
	}
	return nil
}

// Replayed returns the error records of a connector that were replayed, by partition of the dead letter queue.
func (p *Replayer) Replayed(ctx context.Context, name string) (map[int32]OffsetSet, error) {
	r, err := p.newRun(ctx, name, "")
	if err != nil {
		return nil, err
	}
	return r.done, nil
}
