// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/process"
)

// Brokers is a cluster of Apache Kafka that belongs to a test. Each broker is a process, and a controller as well.
type Brokers struct {
	t        testing.TB
	jars     string
	dir      string
	settings map[string]string
	nodes    []*broker
}

type broker struct {
	port    int // the controller has the next one
	process *process.Process
	log     process.Output
}

// StartBrokers starts n brokers with additional settings, and waits until they accept connections. They are killed at the
// end of the test. CONNECTD_TEST_JARS names the folder with the jars of Kafka.
func StartBrokers(t testing.TB, n int, settings map[string]string) *Brokers {
	t.Helper()
	b := &Brokers{t: t, jars: os.Getenv("CONNECTD_TEST_JARS"), dir: t.TempDir(), settings: settings}
	if b.jars == "" {
		t.Fatal("CONNECTD_TEST_JARS has to name the folder with the jars of Kafka; make test-kafka does that")
	}
	for range n {
		b.nodes = append(b.nodes, &broker{port: freePorts(t)})
	}
	t.Cleanup(func() {
		for i, node := range b.nodes {
			b.Kill(i)
			if t.Failed() {
				t.Logf("log of broker %d:\n%s", i, tail(node.log.String(), 20))
			}
		}
	})
	b.format()
	for i := range b.nodes {
		b.Start(i)
	}
	for i := range b.nodes {
		b.Await(i)
	}
	return b
}

// freePorts returns the first of two free ports. They are below those that the system assigns to clients, so that a broker
// can be restarted on them.
func freePorts(t testing.TB) int {
	t.Helper()
	for range 1000 {
		port := 15000 + 2*rand.IntN(8000)
		if isFree(port) && isFree(port+1) {
			return port
		}
	}
	t.Fatal("no free ports")
	return 0
}

func isFree(port int) bool {
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	return err == nil && l.Close() == nil
}

// Address returns the address of a broker.
func (b *Brokers) Address(i int) string { return fmt.Sprintf("127.0.0.1:%d", b.nodes[i].port) }

// Addresses returns bootstrap.servers.
func (b *Brokers) Addresses() string {
	var all []string
	for i := range b.nodes {
		all = append(all, b.Address(i))
	}
	return strings.Join(all, ",")
}

// command returns a command that runs a class of Kafka. It favours a fast start.
func (b *Brokers) command(class string, args ...string) *exec.Cmd {
	return exec.Command("java", append([]string{
		"-Xms64M", "-Xmx256M", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j2.configurationFile=file:" + filepath.Join(b.dir, "log4j2.properties"),
		"-cp", filepath.Join(b.jars, "*"), class,
	}, args...)...)
}

// format writes the settings of all brokers and prepares their storage.
func (b *Brokers) format() {
	b.t.Helper()
	log := "rootLogger.level=WARN\nrootLogger.appenderRef.out.ref=out\nappender.out.type=Console\nappender.out.name=out\n" +
		"appender.out.layout.type=PatternLayout\nappender.out.layout.pattern=[%d] %p %m (%c)%n\n"
	err := os.WriteFile(filepath.Join(b.dir, "log4j2.properties"), []byte(log), 0o600)
	for i := range b.nodes {
		err = errors.Join(err, os.WriteFile(b.file(i), []byte(b.properties(i)), 0o600))
	}
	if err != nil {
		b.t.Fatal(err)
	}
	tools := make([]*exec.Cmd, len(b.nodes))
	outputs := make([]process.Output, len(b.nodes))
	for i := range tools {
		tools[i] = b.command("kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", b.file(i))
		tools[i].Stdout, tools[i].Stderr = &outputs[i], &outputs[i]
		if err := tools[i].Start(); err != nil {
			b.t.Fatal(err)
		}
	}
	for i, tool := range tools {
		if err := tool.Wait(); err != nil {
			b.t.Errorf("format the storage of broker %d: %v\n%s", i, err, outputs[i].String())
		}
	}
	if b.t.Failed() {
		b.t.FailNow()
	}
}

func (b *Brokers) file(i int) string {
	return filepath.Join(b.dir, fmt.Sprintf("server%d.properties", i))
}

// properties returns server.properties of a broker.
func (b *Brokers) properties(i int) string {
	var voters []string
	for id, node := range b.nodes {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", id, node.port+1))
	}
	replicas, inSync := fmt.Sprint(min(3, len(b.nodes))), fmt.Sprint(min(2, len(b.nodes)))
	p := map[string]string{
		"process.roles": "broker,controller", "node.id": fmt.Sprint(i), "controller.quorum.voters": strings.Join(voters, ","),
		"listeners":                      fmt.Sprintf("CLIENTS://%s,CONTROLLER://127.0.0.1:%d", b.Address(i), b.nodes[i].port+1),
		"advertised.listeners":           "CLIENTS://" + b.Address(i),
		"inter.broker.listener.name":     "CLIENTS",
		"controller.listener.names":      "CONTROLLER",
		"listener.security.protocol.map": "CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"log.dirs":                       filepath.Join(b.dir, fmt.Sprint("data", i)),
		"log.retention.ms":               "-1", // records of tests have old timestamps
		"default.replication.factor":     replicas, "min.insync.replicas": inSync,
		"offsets.topic.replication.factor": replicas, "offsets.topic.num.partitions": "6",
		"transaction.state.log.replication.factor": replicas, "transaction.state.log.min.isr": inSync, "transaction.state.log.num.partitions": "6",
		"group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "1000",
		"num.network.threads": "2", "num.io.threads": "2", "log.cleaner.dedupe.buffer.size": "8388608", "log.cleaner.threads": "1",
	}
	maps.Copy(p, b.settings)
	var text strings.Builder
	for _, k := range slices.Sorted(maps.Keys(p)) {
		fmt.Fprintf(&text, "%s=%s\n", k, p[k])
	}
	return text.String()
}

// Start starts a broker without waiting for it.
func (b *Brokers) Start(i int) {
	b.t.Helper()
	cmd := b.command("kafka.Kafka", b.file(i))
	cmd.Stdout, cmd.Stderr = &b.nodes[i].log, &b.nodes[i].log
	var err error
	if b.nodes[i].process, err = process.Start(cmd); err != nil {
		b.t.Fatal(err)
	}
}

// Await waits until a broker accepts connections.
func (b *Brokers) Await(i int) {
	b.t.Helper()
	node := b.nodes[i]
	Eventually(b.t, fmt.Sprintf("broker %d listens", i), func() error {
		select {
		case <-node.process.Exited():
			b.t.Fatalf("broker %d has exited:\n%s", i, tail(node.log.String(), 40))
		default:
		}
		conn, err := net.Dial("tcp", b.Address(i))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// Kill sends SIGKILL to a broker and waits until it has exited.
func (b *Brokers) Kill(i int) {
	if p := b.nodes[i].process; p != nil {
		if err := p.Kill(); err != nil {
			b.t.Error(err)
		}
	}
}
