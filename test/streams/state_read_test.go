// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/test/harness"
)

// stateCLI runs `connectd state` against the worker and returns the lines that it prints.
func stateCLI(t *testing.T, d *harness.Daemon, args ...string) ([]string, error) {
	t.Helper()
	out, err := exec.Command(harness.Binary(t), append(append([]string{"state"}, args...), "--worker", d.REST)...).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("connectd state %s: %w: %s", args, err, out)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	slices.Sort(lines)
	return lines, nil
}

// TestStateIsReadBeforeAndAfterAKill exports the state of a job with two tasks. After a kill, the export is the same.
func TestStateIsReadBeforeAndAfterAKill(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	orders, payments, out, job := d.Name("orders"), d.Name("payments"), d.Name("out"), d.Name("job")
	for _, topic := range []string{orders, payments} {
		d.CreateTopic(topic, 2)
	}
	d.CreateTopic(out, 1)
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	record := func(key string, second int, value string) harness.Record {
		return harness.Record{Key: key, Timestamp: now.Add(time.Duration(second) * time.Second), Value: value}
	}
	d.Produce(payments, record("a", 1, `{"paid":3}`), record("b", 2, `{"paid":4}`), record("c", 3, `{"paid":5}`))
	d.Produce(orders, record("a", 1, `{"id":1,"n":10}`), record("a", 2, `{"id":1,"n":10}`), record("b", 1, `{"id":2,"n":20}`), record("b", 12, `{"id":3,"n":30}`), record("d", 5, `{"id":4,"n":40}`))
	d.Create(job, streamJob(orders, out,
		[]string{"once", "type", "Distinct", "id", "id", "within.ms", "60000"},
		[]string{"paid", "type", "Join", "with", payments, "within.ms", "30000", "kind", "left", "value", `{"n": left.n, "paid": right.paid}`},
		[]string{"sum", "type", "Window", "size.ms", "10000", "grace.ms", "60000", "aggregates", "total=sum(n),paid=sum(paid)"}))
	d.WaitCount(out, 3)
	var before []string
	d.Eventually("the state is committed", func() (err error) {
		if before, err = stateCLI(t, d, "export", job); err == nil && len(before) != 14 {
			err = fmt.Errorf("%d entries:\n%s", len(before), strings.Join(before, "\n"))
		}
		return err
	})
	d.Kill()
	d.Start()
	var after []string
	d.Eventually("the state is restored", func() (err error) {
		after, err = stateCLI(t, d, "export", job)
		return err
	})
	if !slices.Equal(before, after) {
		t.Errorf("the state after the kill is\n%s\nwant\n%s", strings.Join(after, "\n"), strings.Join(before, "\n"))
	}
	checkStateTables(t, d, job)
	d.Must(400, "DELETE", "/connectors/"+job+"/state/once", nil) // still running
	resetJob{name: "job"}.stop(d)
	if _, err := stateCLI(t, d, "list", job); err == nil || !strings.Contains(err.Error(), "not available") {
		t.Errorf("the state of a stopped connector: %v", err)
	}
	if out, err := stateCLI(t, d, "reset", job, "once"); err != nil || !strings.Contains(out[0], "transform once") {
		t.Errorf("reset of a step: %q, %v", out, err)
	}
	d.Must(202, "PUT", "/connectors/"+job+"/resume", nil)
	d.Eventually("the state is restored", func() (err error) {
		after, err = stateCLI(t, d, "export", job)
		return err
	})
	others := slices.DeleteFunc(before, func(line string) bool { return strings.HasPrefix(line, `{"step":"once"`) })
	if !slices.Equal(after, others) {
		t.Errorf("the state after the reset of once is\n%s\nwant\n%s", strings.Join(after, "\n"), strings.Join(others, "\n"))
	}
}

// checkStateTables checks what people see.
func checkStateTables(t *testing.T, d *harness.Daemon, job string) {
	t.Helper()
	for _, c := range []struct {
		args []string
		want []string // words that the lines contain in this order
	}{
		{[]string{"list", job}, []string{"STEP TYPE PARTITION TASK ENTRIES BYTES STREAM TIME CHANGELOG", "once Distinct 0 0 3 ", "sum Window 1 1 0 "}},
		{[]string{"get", job, "sum", "b"}, []string{"KEY VALUE", `"total":20`, `"total":30`}},
		{[]string{"get", job, "once", "--from", "2026-12-01T12:02:10Z"}, []string{"KEY ID TIMESTAMPS UNTIL", "b 3 "}},
		{[]string{"get", job, "paid", "d", "-o", "json"}, []string{`"matched":[false]`}},
		{[]string{"get", job, "once", "nobody"}, []string{"has no state for key nobody"}},
		{[]string{"get", job, "sums"}, []string{"did you mean sum?"}},
		{[]string{"get", job}, []string{"takes CONNECTOR STEP [KEY]"}},
		{[]string{"get", job, "sum", "-o", "jsn"}, []string{"did you mean json?"}},
	} {
		lines, err := stateCLI(t, d, c.args...)
		if err != nil {
			lines = []string{err.Error()}
		}
		text := strings.Join(strings.Fields(strings.Join(lines, "\n")), " ")
		for _, want := range c.want {
			if !strings.Contains(text, want) {
				t.Errorf("connectd state %s does not print %q:\n%s", c.args, want, strings.Join(lines, "\n"))
			}
		}
	}
}
