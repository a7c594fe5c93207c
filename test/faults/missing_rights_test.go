// SPDX-License-Identifier: Apache-2.0

//go:build cluster

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	daemon "github.com/connectd/connectd/internal/process"
	"github.com/connectd/connectd/test/harness"
)

const plainLogin = `org.apache.kafka.common.security.plain.PlainLoginModule required username="%[1]s" password="%[1]s"`

// grantCommand is the command in errors about a missing right.
var grantCommand = regexp.MustCompile(`kafka-acls\.sh --bootstrap-server \S+ --command-config admin\.properties --add --allow-principal User:alice --operation (\w+) --(topic|group|transactional-id|cluster)(?: ([\w.-]+))?`)

// right is an operation on a resource, as in the options of kafka-acls.sh.
type right struct{ operation, resource, name string }

// rightsIn returns the missing rights that a text names.
func rightsIn(text string) []right {
	var out []right
	for _, m := range grantCommand.FindAllStringSubmatch(text, -1) {
		out = append(out, right{m[1], m[2], m[3]})
	}
	return out
}

// acls are the rights of alice.
type acls struct {
	t       *testing.T
	admin   *kgo.Client
	granted []right
}

// follow runs the commands in a text, and reports whether there are new ones.
func (a *acls) follow(text string) bool {
	a.t.Helper()
	more := false
	for _, r := range rightsIn(text) {
		if !slices.Contains(a.granted, r) {
			a.grant(r)
			a.granted, more = append(a.granted, r), true
		}
	}
	return more
}

func (a *acls) grant(r right) {
	a.t.Helper()
	op, resource, name := a.parse(r)
	c := kmsg.NewCreateACLsRequestCreation()
	c.Operation, c.ResourceType, c.ResourceName, c.ResourcePatternType = op, resource, name, kmsg.ACLResourcePatternTypeLiteral
	c.Principal, c.Host, c.PermissionType = "User:alice", "*", kmsg.ACLPermissionTypeAllow
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = append(req.Creations, c)
	a.request(req, func(resp kmsg.Response) int16 { return resp.(*kmsg.CreateACLsResponse).Results[0].ErrorCode })
}

func (a *acls) revoke(r right) {
	a.t.Helper()
	op, resource, name := a.parse(r)
	f := kmsg.NewDeleteACLsRequestFilter()
	f.Operation, f.ResourceType, f.ResourceName, f.ResourcePatternType = op, resource, &name, kmsg.ACLResourcePatternTypeLiteral
	f.PermissionType = kmsg.ACLPermissionTypeAllow
	req := kmsg.NewPtrDeleteACLsRequest()
	req.Filters = append(req.Filters, f)
	a.request(req, func(resp kmsg.Response) int16 { return resp.(*kmsg.DeleteACLsResponse).Results[0].ErrorCode })
}

func (a *acls) parse(r right) (op kmsg.ACLOperation, resource kmsg.ACLResourceType, name string) {
	a.t.Helper()
	op, err := kmsg.ParseACLOperation(r.operation)
	resource, also := kmsg.ParseACLResourceType(strings.ReplaceAll(r.resource, "-", "_"))
	if err = errors.Join(err, also); err != nil {
		a.t.Fatal(err)
	}
	if name = r.name; r.resource == "cluster" {
		name = "kafka-cluster"
	}
	return op, resource, name
}

func (a *acls) request(req kmsg.Request, code func(kmsg.Response) int16) {
	a.t.Helper()
	harness.Eventually(a.t, "the rights are changed", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
		defer cancel()
		resp, err := a.admin.Request(ctx, req)
		if err == nil {
			err = kerr.ErrorForCode(code(resp))
		}
		return err
	})
}

// securedWorker is a worker that logs in as alice, with a source that has state and a sink for its output.
type securedWorker struct {
	*acls
	d            *harness.Daemon
	in, out      string // the files of the connectors
	source, sink harness.Config
	lines        int
	schemas      int
}

// startSecured starts a broker on which alice has no rights, and prepares the worker.
func startSecured(t *testing.T) *securedWorker {
	t.Helper()
	brokers := harness.StartBrokers(t, 1, map[string]string{
		"listener.security.protocol.map": "CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"sasl.enabled.mechanisms":        "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
		"listener.name.clients.plain.sasl.jaas.config": fmt.Sprintf(plainLogin+` user_admin="admin" user_alice="alice";`, "admin"),
		"authorizer.class.name":                        "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:admin;User:ANONYMOUS",
	})
	admin, err := kgo.NewClient(kgo.SeedBrokers(brokers.Addresses()), kgo.SASL(plain.Auth{User: "admin", Pass: "admin"}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	d := harness.New(t, harness.Settings{Properties: map[string]string{
		"bootstrap.servers": brokers.Addresses(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": fmt.Sprintf(plainLogin+";", "alice"),
	}})
	w := &securedWorker{acls: &acls{t: t, admin: admin}, d: d, in: filepath.Join(d.Dir, "in.json"), out: filepath.Join(d.Dir, "out")}
	harness.WriteFile(t, w.in, "")
	w.source = harness.Config{
		"name": d.Name("source"), "connector.class": "FileStreamSource", "file": w.in, "format": "json", "topic": d.Name("sums"),
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		"transforms": "sum", "transforms.sum.type": "StatefulMap", "transforms.sum.key": "value.id", "transforms.sum.initial": "0", "transforms.sum.next": "state + 1", "transforms.sum.emit": "state",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": d.Name("errors"), "errors.deadletterqueue.topic.replication.factor": "1",
		"restart.backoff.ms": "100", "restart.backoff.max.ms": "500",
	}
	w.sink = harness.Config{
		"name": d.Name("sink"), "connector.class": "FileStreamSink", "file": w.out, "topics": d.Name("sums"), "exactly.once": "true", "value.converter": harness.StringConverter,
		"restart.backoff.ms": "100", "restart.backoff.max.ms": "500",
	}
	return w
}

// start starts the worker, and returns false if it exits before it is ready.
func (w *securedWorker) start() (ready bool) {
	w.t.Helper()
	w.d.Launch()
	harness.Eventually(w.t, "the worker is ready or exits", func() error {
		if !w.d.Running() {
			return nil
		}
		if !w.d.Ready() {
			return errors.New("it has not written its address")
		}
		status, body, err := w.d.Call("GET", "/health", nil)
		if ready = err == nil && status == 200; !ready {
			return fmt.Errorf("%d %s %v", status, body, err)
		}
		return nil
	})
	return ready
}

// use does what needs each right: it adds a record that fails and one that does not, changes a connector and adds a schema.
func (w *securedWorker) use() error {
	w.t.Helper()
	w.lines++
	harness.AppendFile(w.t, w.in, "bad\n"+`{"id":1}`+"\n")
	w.source["errors.retry.delay.max.ms"] = fmt.Sprint(1000 + w.lines)
	return errors.Join(w.put(w.source), w.register())
}

func (w *securedWorker) put(c harness.Config) error {
	status, body, err := w.d.Call("PUT", "/connectors/"+c["name"]+"/config", c)
	if err == nil && status >= 300 {
		err = fmt.Errorf("%d %s", status, body)
	}
	return err
}

// register adds a schema to the embedded registry.
func (w *securedWorker) register() error {
	w.schemas++
	subject := fmt.Sprint("subject", w.schemas)
	url := w.d.Registry + "/subjects/" + subject + "/versions"
	status, body, err := daemon.Do(context.Background(), "POST", url, []byte(fmt.Sprintf(`{"schema":"{\"type\":\"fixed\",\"name\":\"%s\",\"size\":1}"}`, subject)))
	if err == nil && status != 200 {
		err = fmt.Errorf("POST %s: %d %s", url, status, body)
	}
	return err
}

// report returns what `connectd doctor` prints.
func (w *securedWorker) report() string {
	out, _ := exec.Command(harness.Binary(w.t), "doctor", "--worker", w.d.REST).CombinedOutput() // fails if there are errors
	return string(out)
}

// works returns an error until the sink has written all records and nothing has failed.
func (w *securedWorker) works(report string) error {
	text, err := os.ReadFile(w.out)
	if got := strings.Count(string(text), "\n"); got < w.lines || !strings.Contains(report, "errors: 0") {
		return fmt.Errorf("%d of %d lines are written, %v\n%s", got, w.lines, err, report)
	}
	return nil
}

// TestMissingRights starts a worker without any right on the cluster, and runs the command in each error until all
// connectors work. Then it takes the rights away again, one at a time: each time an error names the right, and afterwards
// everything continues by itself.
func TestMissingRights(t *testing.T) {
	t.Parallel()
	w := startSecured(t)
	for again := 0; !w.start(); again++ { // the broker applies a new right with a delay
		if w.follow(w.d.Output()) {
			again = 0
		} else if again > 20 {
			t.Fatalf("the worker exits without naming a missing right:\n%s", w.d.Output())
		}
	}
	for _, c := range []harness.Config{w.source, w.sink} {
		harness.Eventually(t, c["name"]+" is created", func() error {
			err := w.put(c)
			w.follow(fmt.Sprint(err))
			return err
		})
	}
	_ = w.use() // fails because of a missing right
	working := func() error {
		report := w.report()
		w.follow(report)
		return w.works(report)
	}
	harness.Eventually(t, "all connectors work", func() error {
		err, report := working(), w.report()
		for _, topic := range []string{"schemas", "errors"} { // the connectors work without them
			if !slices.Contains(w.granted, right{"Write", "topic", w.d.Name(topic)}) {
				return fmt.Errorf("nothing names the right to write to the topic %s\n%s", topic, report)
			}
		}
		return err
	})
	for i := 0; i < len(w.granted); i++ { // some are only missed when a task starts again
		r := w.granted[i]
		if r.operation == "Create" || r.operation == "DescribeConfigs" {
			continue // everything exists
		}
		w.revoke(r)
		err := w.use()
		harness.Eventually(t, fmt.Sprintf("an error names the missing right %v", r), func() error {
			seen := fmt.Sprint(err, w.register(), w.report())
			if !slices.Contains(rightsIn(seen), r) {
				return errors.New(seen)
			}
			return nil
		})
		w.grant(r)
		harness.Eventually(t, fmt.Sprintf("all connectors work again with the right %v", r), working)
	}
	var sums []string
	for n := range w.lines {
		sums = append(sums, fmt.Sprint(n+1))
	}
	harness.WaitLines(t, w.out, sums)
}
