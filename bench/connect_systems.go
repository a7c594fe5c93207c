// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/connectd/connectd/internal/process"
)

var workerNames = [2]string{"connectd", "Kafka Connect"}

// startWorkers starts connectd and a worker of Kafka Connect on the same broker.
func (s *session) startWorkers(ctx context.Context) (workers []*daemon, stop func() error, err error) {
	stop = func() error {
		var errs []error
		for i, d := range workers {
			if i == 0 {
				errs = append(errs, d.stop())
				continue
			}
			// A JVM exits with 143 after SIGTERM, and has nothing to save here.
			errs = append(errs, d.cluster.Close(), d.process.Kill())
		}
		return errors.Join(errs...)
	}
	starts := []func(context.Context, string) (*daemon, error){s.startOnKafka, s.startKafkaConnect}
	if !s.peers {
		starts = starts[:1]
	}
	for _, start := range starts {
		s.count++
		d, err := start(ctx, fmt.Sprintf("worker-%d", s.count))
		if err != nil {
			return nil, nil, errors.Join(err, stop())
		}
		workers = append(workers, d)
	}
	return workers, stop, nil
}

// startOnKafka starts connectd on the real broker, with internal topics of its own.
func (s *session) startOnKafka(ctx context.Context, name string) (*daemon, error) {
	return s.startMember(ctx, name, fmt.Sprintf("bench-%d-%s", os.Getpid(), name))
}

// startMember starts connectd as a member of a group.
func (s *session) startMember(ctx context.Context, name, group string) (*daemon, error) {
	broker := os.Getenv("CONNECTD_TEST_KAFKA")
	if broker == "" {
		return nil, errors.New("CONNECTD_TEST_KAFKA has to name a Kafka broker; make bench-connect starts one")
	}
	return s.start(ctx, name, "CONNECT_BOOTSTRAP_SERVERS="+broker, "CONNECT_GROUP_ID="+group,
		"CONNECT_CONFIG_STORAGE_TOPIC="+group+"-configs", "CONNECT_OFFSET_STORAGE_TOPIC="+group+"-offsets", "CONNECT_STATUS_STORAGE_TOPIC="+group+"-status",
		"CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR=1", "CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR=1", "CONNECT_STATUS_STORAGE_REPLICATION_FACTOR=1",
		"CONNECT_KEY_CONVERTER="+stringConverter, "CONNECT_VALUE_CONVERTER="+stringConverter)
}

// startKafkaConnect starts a distributed worker with the heap and the settings that it has by default.
func (s *session) startKafkaConnect(ctx context.Context, name string) (*daemon, error) {
	return s.startKafkaConnectMember(ctx, name, fmt.Sprintf("bench-%d-%s", os.Getpid(), name))
}

// startKafkaConnectMember starts a distributed worker as a member of a group. others are further settings.
func (s *session) startKafkaConnectMember(ctx context.Context, name, group string, others ...string) (*daemon, error) {
	jars := filepath.Join(os.TempDir(), "connectd-connect-jars")
	if text, err := exec.CommandContext(ctx, "mvn", "-B", "-ntp", "-q", "-f", "bench/connect/pom.xml", "dependency:copy-dependencies",
		"-DincludeScope=runtime", "-DoutputDirectory="+jars).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("mvn: %w\n%s", err, text)
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	d := &daemon{dir: filepath.Join(s.dir, name), kafka: os.Getenv("CONNECTD_TEST_KAFKA"), rest: fmt.Sprintf("http://127.0.0.1:%d", port)}
	if err := os.MkdirAll(d.dir, 0o755); err != nil {
		return nil, err
	}
	settings := fmt.Sprintf(`bootstrap.servers=%s
group.id=%[2]s
config.storage.topic=%[2]s-configs
offset.storage.topic=%[2]s-offsets
status.storage.topic=%[2]s-status
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
key.converter=%[3]s
value.converter=%[3]s
listeners=%[4]s
`, d.kafka, group, stringConverter, d.rest) + strings.Join(others, "\n")
	path := filepath.Join(d.dir, "worker.properties")
	if err := os.WriteFile(path, []byte(settings), 0o600); err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(d.dir, "log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command("java", "-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-cp", jars+"/*", "org.apache.kafka.connect.cli.ConnectDistributed", path)
	cmd.Stdout, cmd.Stderr = log, log
	if d.process, err = process.Start(cmd); err != nil {
		return nil, err
	}
	d.exited = d.process.Exited()
	if err := d.until(ctx, tick, "Kafka Connect is ready", func(ctx context.Context) error { return d.call(ctx, "GET", "/connectors", nil, nil) }); err != nil {
		return nil, errors.Join(err, d.stop())
	}
	if err := d.open(ctx); err != nil {
		return nil, errors.Join(err, d.stop())
	}
	return d, nil
}

// freePort returns a port that nothing listens on.
func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}

// compareWorkers prints what connectd and Kafka Connect reached, and the ratio.
func (r *report) compareWorkers(what string, runs [2]connectRun, aim string) {
	for i, run := range runs {
		if len(run.speed) == 0 {
			return // only connectd was measured
		}
		r.rate(what+": "+workerNames[i], run.speed, "lines/s", 0, fmt.Sprintf("%.2f µs CPU a line", run.cpu.median()))
	}
	r.line(what+": ratio", fmt.Sprintf("%.1f times the lines/s", runs[0].speed.median()/runs[1].speed.median()),
		fmt.Sprintf("CPU a line 1 : %.1f; %s", runs[1].cpu.median()/runs[0].cpu.median(), aim))
}
