// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/connectd/connectd/internal/process"
)

// startConnectd starts a worker, whose connector begins with the job.
func startConnectd(ctx context.Context, s *session, run *statefulRun) (*daemon, func() error, error) {
	worker := run.id + "-worker"
	d, err := s.start(ctx, run.id, "CONNECT_BOOTSTRAP_SERVERS="+run.broker.address, "CONNECT_GROUP_ID="+worker,
		"CONNECT_CONFIG_STORAGE_TOPIC="+worker+"-configs", "CONNECT_OFFSET_STORAGE_TOPIC="+worker+"-offsets", "CONNECT_STATUS_STORAGE_TOPIC="+worker+"-status",
		"CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR=1", "CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR=1", "CONNECT_STATUS_STORAGE_REPLICATION_FACTOR=1")
	if err != nil {
		return nil, nil, err
	}
	config := maps.Clone(run.config)
	maps.Copy(config, map[string]string{"connector.class": "KafkaSource", "topics": run.in[0], "topic": run.out, "tasks.max": strconv.Itoa(run.broker.partitions)})
	for k, v := range config {
		if v == "$with" {
			config[k] = run.in[1]
		}
	}
	connector := strings.TrimPrefix(run.group(), "connect-")
	return d, func() error { return d.post(ctx, connector, config) }, nil
}

// compileJobs builds the program for Kafka Streams.
func (s *session) compileJobs(ctx context.Context) error {
	if s.classPath != "" {
		return nil
	}
	jars, classes := filepath.Join(os.TempDir(), "connectd-streams-jars"), filepath.Join(s.dir, "classes")
	for _, command := range [][]string{
		{"mvn", "-B", "-ntp", "-q", "-f", "bench/streams/pom.xml", "dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory=" + jars},
		{"javac", "-cp", jars + "/*", "-d", classes, "bench/streams/Jobs.java"},
	} {
		if text, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, text)
		}
	}
	s.classPath = classes + ":" + jars + "/*"
	return nil
}

// streamsSettings are what is usual for throughput. All others have their defaults, such as
// RocksDB and a cache of 10 MiB. With the default of 100 ms a busy broker leaves hardly any time
// between two commits.
var streamsSettings = []string{"commit.interval.ms=1000", "producer.batch.size=131072"}

// startStreams starts the job at once, in a JVM of its own.
func startStreams(_ context.Context, s *session, run *statefulRun) (*daemon, func() error, error) {
	d := &daemon{dir: filepath.Join(s.dir, run.id)}
	if err := os.MkdirAll(d.dir, 0o755); err != nil {
		return nil, nil, err
	}
	log, err := os.Create(filepath.Join(d.dir, "log"))
	if err != nil {
		return nil, nil, err
	}
	defer log.Close()
	args := []string{"-Xms1g", "-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", s.classPath}
	for _, setting := range append(streamsSettings, s.streams...) {
		args = append(args, "-Dstreams."+setting)
	}
	args = append(args, "Jobs", run.name, run.broker.address, run.group(), filepath.Join(d.dir, "state"), strconv.Itoa(run.broker.partitions), run.out)
	cmd := exec.Command("java", append(args, run.in...)...)
	cmd.Stdout, cmd.Stderr = log, log
	if d.process, err = process.Start(cmd); err != nil {
		return nil, nil, err
	}
	d.exited = d.process.Exited()
	return d, func() error { return nil }, nil
}
