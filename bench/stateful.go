// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/connectd/connectd/internal/process"
)

// statefulScenarios measure stream jobs that keep state, on the Kafka broker that
// CONNECTD_TEST_KAFKA names.
var statefulScenarios = func() (all []scenario) {
	for _, job := range statefulJobs {
		all = append(all, scenario{job.name, func(ctx context.Context, s *session) error { return measureStateful(ctx, s, job) }})
	}
	return all
}()

// statefulSystem runs jobs, each in a process of its own.
type statefulSystem struct {
	name string
	// start returns when the process runs. begin lets it start with the job, whose progress
	// are the committed offsets of the group.
	start func(ctx context.Context, s *session, run *statefulRun) (d *daemon, begin func() error, err error)
}

// statefulRun is a job that one system runs on a backlog, and what was measured.
type statefulRun struct {
	statefulJob
	broker *peerBroker
	id     string // of this run, for names of topics and groups
	in     []string
	out    string
	events int

	rate   float64 // events a second
	cpu    float64 // microseconds an event, of the process
	memory memory
	output *output
}

// group is the consumer group in which the systems commit their offsets: connectd has its own
// prefix, and application.id of Kafka Streams can be anything.
func (run *statefulRun) group() string { return "connect-" + run.id }

// measureStateful loads the input, then lets the systems process it in turn.
func measureStateful(ctx context.Context, s *session, job statefulJob) (err error) {
	b, err := openPeerBroker(os.Getenv("CONNECTD_TEST_KAFKA"), s.partitions)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	in, n, err := b.load(ctx, job, s)
	if err != nil {
		return err
	}
	systems := []statefulSystem{{"connectd", startConnectd}}
	if s.peers {
		if err := s.compileJobs(ctx); err != nil {
			return err
		}
		systems = append(systems, statefulSystem{"Kafka Streams", startStreams})
	}
	// A broker that has just started spends half a core on compiling its hot code.
	if err := (&statefulRun{statefulJob: job, broker: b, in: in, events: n, id: b.prefix + job.name + "-warm-up"}).measure(ctx, s, systems[0]); err != nil {
		return fmt.Errorf("warm up the broker: %w", err)
	}
	measured := make([][]*statefulRun, len(systems))
	var want *statefulRun
	for round := range s.rounds {
		for i := range systems {
			i = (i + round) % len(systems) // each is first in turn
			run := &statefulRun{statefulJob: job, broker: b, in: in, events: n, id: fmt.Sprintf("%s%s-%d-%d", b.prefix, job.name, round, i)}
			if err := run.measure(ctx, s, systems[i]); err != nil {
				return fmt.Errorf("%s: %w", systems[i].name, err)
			}
			if run.output.records == 0 {
				return fmt.Errorf("%s has written nothing", systems[i].name)
			}
			if want == nil {
				want = run
			} else if err := run.output.compare(want.output); err != nil {
				return fmt.Errorf("%s has written something else than the system before it: %w", systems[i].name, err)
			}
			measured[i] = append(measured[i], run)
		}
	}
	for i, runs := range measured {
		s.report.stateful(job.title+": "+systems[i].name, runs)
	}
	if len(measured) < 2 {
		return nil
	}
	s.report.compareStateful(job.title, measured[0], measured[1])
	if !job.emitOnClose {
		return nil
	}
	job.name += "-emit-on-close"
	run := &statefulRun{statefulJob: job, broker: b, in: in, events: n, id: b.prefix + job.name}
	if err := run.measure(ctx, s, systems[1]); err != nil {
		return fmt.Errorf("%s: %w", job.name, err)
	}
	s.report.line(job.title+": Kafka Streams, EmitStrategy", fmt.Sprintf("%s of %s results", thousands(float64(run.output.records)), thousands(float64(want.output.records))),
		"onWindowClose() instead of suppress(); not part of the comparison")
	return nil
}

// measure runs the job on a new process, since the state of an earlier run would be in its memory.
func (run *statefulRun) measure(ctx context.Context, s *session, system statefulSystem) (err error) {
	run.out = run.id + "-out"
	if err := run.broker.create(ctx, run.out); err != nil {
		return err
	}
	d, begin, err := system.start(ctx, s, run)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.stop()) }()
	if err := d.profiled(ctx, func() error {
		if err := begin(); err != nil {
			return err
		}
		return run.follow(ctx, d)
	}); err != nil {
		return err
	}
	run.output, err = run.broker.read(ctx, run.out)
	return err
}

// statefulTick is how often the committed offsets are read: often enough for runs of seconds, and rarely enough not to take
// part of the processors.
const statefulTick = 50 * time.Millisecond

// follow waits until all events are committed. Those that were committed before a fifth of
// them are not measured: the JVM compiles the hot code in that time.
func (run *statefulRun) follow(ctx context.Context, d *daemon) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// However slow the machine is: what makes progress is not stuck.
	stuck := time.AfterFunc(patience, cancel)
	defer stuck.Stop()
	var began time.Time
	var done, first int
	var used time.Duration
	pid := d.process.PID()
	if err := process.Until(ctx, d.exited, statefulTick, "the backlog is processed", func(ctx context.Context) error {
		now, err := run.broker.committed(ctx, run.group(), run.in)
		if err != nil {
			return fmt.Errorf("%w, after %d of %d events", err, done, run.events)
		}
		if now > done {
			done = now
			stuck.Reset(patience)
		}
		if began.IsZero() && done >= run.events/5 {
			began, first, used = time.Now(), done, cpuTime(pid)
		}
		if done < run.events {
			return fmt.Errorf("%d of %d events are committed", done, run.events)
		}
		return nil
	}); err != nil {
		return err
	}
	took := time.Since(began)
	measured := float64(run.events - first)
	if measured == 0 {
		return fmt.Errorf("all %d events were committed at once: too few to measure", run.events)
	}
	run.rate = measured / took.Seconds()
	run.cpu = float64((cpuTime(pid) - used).Microseconds()) / measured
	run.memory = readMemory(pid)
	return nil
}

// load writes the input of a job, and returns its topics and the number of its events.
func (b *peerBroker) load(ctx context.Context, job statefulJob, s *session) (topics []string, n int, err error) {
	// In the past, since a closing record is dated an hour later, and a record of the future
	// comes from a wrong clock.
	began := time.Now().Add(-2*time.Hour - time.Duration(s.events)*time.Millisecond)
	for i, records := range job.input(s.events, s.users, began) {
		if job.closes {
			for _, key := range b.keyOfEachPartition() {
				records = append(records, &kgo.Record{Key: key, Value: []byte(`{"amount": 0}`), Timestamp: at(began, s.events).Add(time.Hour)})
			}
		}
		topic := fmt.Sprintf("%s%s-in-%d", b.prefix, job.name, i)
		if err := b.fill(ctx, topic, records); err != nil {
			return nil, 0, err
		}
		topics, n = append(topics, topic), n+len(records)
	}
	return topics, n, nil
}
