// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// guide runs the commands of a section of docs/reference/moving.md in a directory of its own, and writes the files that the
// section shows.
type guide struct {
	t      *testing.T
	dir    string
	blocks []string // commands that have not run yet
	env    []string
}

var codeBlock = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")

// newGuide reads a section. replace has pairs of texts, such as addresses, and their replacements.
func newGuide(t *testing.T, section string, replace ...string) *guide {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "moving.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, text, found := strings.Cut(string(page), "\n## "+section+"\n")
	if !found {
		t.Fatalf("docs/reference/moving.md has no section %q", section)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	g := &guide{t: t, dir: t.TempDir(), env: append(os.Environ(), "CONNECTD="+harness.Binary(t))}
	for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
		if block[1] == "sh" {
			g.blocks = append(g.blocks, strings.NewReplacer(replace...).Replace(block[2]))
			continue
		}
		name, _, _ := strings.Cut(strings.TrimPrefix(block[2], "# "), "\n")
		if _, exists := os.Stat(filepath.Join(g.dir, name)); exists != nil {
			g.write(name, strings.NewReplacer(replace...).Replace(block[2]))
		}
	}
	t.Cleanup(g.interrupt)
	return g
}

func (g *guide) write(name, text string) {
	g.t.Helper()
	path := filepath.Join(g.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		g.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		g.t.Fatal(err)
	}
}

// terminal makes `connectd run` return when the worker listens, as a reader sees it in another terminal. Other commands
// are repeated until they succeed: a reader is slower, and finds all connectors running.
const terminal = `connectd() {
  if [ "$1" != run ]; then
    for _ in $(seq 200); do "$CONNECTD" "$@" && return; sleep 0.1; done
    return 1
  fi
  rm -f log
  "$CONNECTD" "$@" --set listeners=http://127.0.0.1:0 --set embedded.registry.listener= $(printf -- " --set %s.storage.replication.factor=1" config offset status) --data-dir data > log 2>&1 < /dev/null &
  echo $! > pid
  until grep -qs ' REST ' log; do kill -0 $(cat pid) || { cat log; exit 1; }; sleep 0.05; done
  awk '/ REST /{print $2}' log > worker
  another_terminal
}
another_terminal() { [ ! -f worker ] || export CONNECTD_WORKER=$(cat worker); }
another_terminal
`

// next runs the next commands and returns what they print.
func (g *guide) next() string {
	g.t.Helper()
	block := g.blocks[0]
	g.blocks = g.blocks[1:]
	cmd := exec.Command("bash", "-e", "-c", terminal+block)
	cmd.Dir, cmd.Env = g.dir, g.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(g.dir, "log"))
		g.t.Fatalf("%s: %v\n%s\n%s", block, err, out, log)
	}
	return string(out)
}

// interrupt stops the worker like Ctrl-C, and waits until it has ended.
func (g *guide) interrupt() {
	text, err := os.ReadFile(filepath.Join(g.dir, "pid"))
	if err != nil {
		return // none was started
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		g.t.Fatal(err)
	}
	_ = syscall.Kill(pid, syscall.SIGINT) // it may have ended
	harness.Eventually(g.t, "the worker has ended", func() error {
		if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)); err == nil && !strings.Contains(string(stat), ") Z ") {
			return fmt.Errorf("process %d runs", pid)
		}
		return nil
	})
	_ = os.Remove(filepath.Join(g.dir, "pid"))
}

// follower returns a daemon on the cluster of another one, which plays the worker that is left.
func follower(t *testing.T, cluster *harness.Daemon) *harness.Daemon {
	return harness.New(t, harness.Settings{Properties: map[string]string{"bootstrap.servers": cluster.Kafka, "embedded.registry.listener": ""}})
}

// workerFile returns the settings by which another worker continues the work of d.
func workerFile(d, cluster *harness.Daemon) string {
	return fmt.Sprintf("bootstrap.servers=%s\ngroup.id=%s\nconfig.storage.topic=%s\noffset.storage.topic=%s\nstatus.storage.topic=%s\n"+
		"offset.storage.partitions=3\nstatus.storage.partitions=1\n", cluster.Kafka, d.Name("group"), d.Name("configs"), d.Name("offsets"), d.Name("status"))
}

func wantOnce(t *testing.T, cluster *harness.Daemon, topic string, want ...string) {
	t.Helper()
	cluster.WaitCount(topic, len(want))
	if got := cluster.Values(topic); !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// TestMovingFromKafkaConnect moves a connector there and back, and counts its records.
func TestMovingFromKafkaConnect(t *testing.T) {
	t.Parallel()
	cluster := harness.Start(t, harness.Settings{})
	old := follower(t, cluster)
	old.Start()
	input, topic := filepath.Join(t.TempDir(), "lines"), cluster.Name("orders")
	harness.AppendFile(t, input, "one\n")
	old.Must(201, "PUT", "/connectors/orders/config", map[string]string{"connector.class": "FileStreamSource", "file": input, "topic": topic, "value.converter": "org.apache.kafka.connect.storage.StringConverter"})
	wantOnce(t, cluster, topic, "one")

	g := newGuide(t, "From Kafka Connect")
	g.env = append(g.env, "CONNECTD_WORKER="+old.REST)
	g.next()
	old.Stop()
	g.write("connect-distributed.properties", workerFile(old, cluster))
	harness.AppendFile(t, input, "two\n")
	g.next()
	wantOnce(t, cluster, topic, "one", "two")
	if out := g.next(); !strings.Contains(out, "orders") || !strings.Contains(out, "RUNNING") {
		t.Errorf("the commands show\n%s", out)
	}
	g.interrupt()
	harness.AppendFile(t, input, "three\n")
	old.Start()
	wantOnce(t, cluster, topic, "one", "two", "three")
	old.Stop()

	g.write("connect-standalone.properties", strings.NewReplacer("-configs", "-standalone", "-group", "-group2").Replace(workerFile(old, cluster))+"offset.storage.file.filename=connect.offsets\n")
	offsets, err := os.ReadFile(filepath.Join("..", "..", "internal", "java", "javaobject", "testdata", "connect.offsets"))
	if err != nil {
		t.Fatal(err)
	}
	g.write("connect.offsets", string(offsets))
	g.write("lines.properties", "name=lines\nconnector.class=FileStreamSource\nfile=/data/in.txt\ntopic="+topic+"\n")
	g.next()
	g.blocks = []string{"connectd offsets get lines"}
	if out := g.next(); !strings.Contains(out, "12") {
		t.Errorf("the offsets are\n%s", out)
	}
}

// TestMovingOneConnector moves a connector between two workers that both run.
func TestMovingOneConnector(t *testing.T) {
	t.Parallel()
	cluster := harness.Start(t, harness.Settings{})
	old := follower(t, cluster)
	old.Start()
	input, topic := filepath.Join(t.TempDir(), "lines"), cluster.Name("orders")
	harness.AppendFile(t, input, "one\n")
	old.Must(201, "PUT", "/connectors/orders/config", map[string]string{"connector.class": "FileStreamSource", "file": input, "topic": topic, "value.converter": "org.apache.kafka.connect.storage.StringConverter"})
	wantOnce(t, cluster, topic, "one")
	g := newGuide(t, "One connector at a time", "http://old.example.com:8083", old.REST)
	changed := strings.NewReplacer("-group", "-group2", "-configs", "-configs2", "-status", "-status2")
	g.write("copy.properties", changed.Replace(workerFile(old, cluster)))
	for len(g.blocks) > 0 {
		g.next()
	}
	harness.AppendFile(t, input, "two\n")
	wantOnce(t, cluster, topic, "one", "two")
}

// TestMovingFromDebeziumServer makes a connector of a configuration of Debezium Server.
func TestMovingFromDebeziumServer(t *testing.T) {
	t.Parallel()
	cluster := harness.Start(t, harness.Settings{})
	pg := harness.SharedPostgres(t)
	pg.Do("CREATE TABLE moved (id int PRIMARY KEY); INSERT INTO moved VALUES (1)")
	g := newGuide(t, "From Debezium Server", "localhost:9092", cluster.Kafka)
	lines := "debezium.sink.type=kafka\ndebezium.sink.kafka.producer.bootstrap.servers=elsewhere:9092\n" +
		"debezium.source.offset.storage.file.filename=data/offsets.dat\ndebezium.source.offset.flush.interval.ms=0\n" +
		"debezium.transforms=unwrap\ndebezium.transforms.unwrap.type=io.debezium.transforms.ExtractNewRecordState\n"
	for key, value := range pg.Source(cluster.Name("shop")) {
		lines += fmt.Sprintf("debezium.source.%s=%s\n", key, value)
	}
	g.write("application.properties", lines)
	g.next()
	if out := g.next(); !strings.Contains(out, "kafka") {
		t.Errorf("the commands show\n%s", out)
	}
	wantOnce(t, cluster, cluster.Name("shop")+".public.moved", `{"id":1}`)
}

// TestMovingFromMirrorMaker continues the work of a MirrorMaker with internal topics of its own.
func TestMovingFromMirrorMaker(t *testing.T) {
	t.Parallel()
	west, cluster := harness.Start(t, harness.Settings{}), harness.Start(t, harness.Settings{})
	topic := west.Name("orders")
	west.CreateTopic(topic, 1)
	west.Produce(topic, harness.Record{Value: "one"})
	g := newGuide(t, "From MirrorMaker 2", "localhost:9092", cluster.Kafka)
	old := follower(t, cluster)
	for _, setting := range [][2]string{{"group.id", "west-mm2"}, {"config.storage.topic", "mm2-configs.west.internal"}, {"offset.storage.topic", "mm2-offsets.west.internal"}, {"status.storage.topic", "mm2-status.west.internal"}} {
		old.Set(setting[0], setting[1])
	}
	old.Start()
	old.Must(201, "PUT", "/connectors/MirrorSourceConnector/config", map[string]string{
		"connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "source.cluster.alias": "west", "source.cluster.bootstrap.servers": west.Kafka, "topics": topic,
	})
	wantOnce(t, cluster, "west."+topic, "one")
	old.Stop()
	for _, name := range []string{"MirrorCheckpointConnector", "MirrorHeartbeatConnector"} {
		cluster.Produce("mm2-configs.west.internal", harness.Record{Key: "connector-" + name,
			Value: fmt.Sprintf(`{"properties":{"name":%q,"connector.class":"org.apache.kafka.connect.mirror.%s","source.cluster.alias":"west","target.cluster.alias":"east","source.cluster.bootstrap.servers":%q}}`, name, name, west.Kafka)})
	}
	west.Produce(topic, harness.Record{Value: "two"})
	g.next()
	wantOnce(t, cluster, "west."+topic, "one", "two")
	cluster.Eventually("MirrorHeartbeatConnector writes heartbeats", func() error {
		if beats := cluster.Read("heartbeats"); len(beats) == 0 || beats[0].Key != "\x00\x04west\x00\x04east" {
			return fmt.Errorf("there are %+v", beats)
		}
		return nil
	})
	g.blocks = []string{"connectd get"}
	if out := g.next(); !strings.Contains(out, "MirrorSourceConnector") || !strings.Contains(out, "MirrorCheckpointConnector") || strings.Contains(out, "FAILED") {
		t.Errorf("the connectors are\n%s", out)
	}
}
