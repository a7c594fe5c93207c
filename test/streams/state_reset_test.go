// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// runningSum returns a connector that keeps a running sum.
func runningSum(c harness.Config) harness.Config {
	for key, value := range map[string]string{
		"key.converter": harness.StringConverter, "value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		"transforms": "sum", "transforms.sum.type": "StatefulMap", "transforms.sum.key": `"ALL"`, "transforms.sum.initial": "0",
		"transforms.sum.next": "state + value", "transforms.sum.emit": "state",
	} {
		c[key] = value
	}
	return c
}

// resetJob is a connector whose offsets are reset, with functions to add input and check the
// output.
type resetJob struct {
	name string
	feed func(n string)
	got  func() []string
}

func resetSource(t *testing.T, d *harness.Daemon, name string) resetJob {
	path, out := filepath.Join(d.Dir, name+".txt"), d.Name(name+"-out")
	harness.WriteFile(t, path, "0\n1\n2\n")
	d.Create(d.Name(name), runningSum(harness.Config{"connector.class": "FileStreamSource", "file": path, "format": "json", "topic": out}))
	return resetJob{name, func(n string) { harness.AppendFile(t, path, n+"\n") }, func() []string { return d.Values(out) }}
}

func resetSink(t *testing.T, d *harness.Daemon, name string) resetJob {
	path, in := filepath.Join(d.Dir, name+".out"), d.Name(name+"-in")
	d.CreateTopic(in, 1)
	feed := func(n string) { d.Produce(in, harness.Record{Key: "k", Value: n}) }
	for _, n := range []string{"0", "1", "2"} {
		feed(n)
	}
	d.Create(d.Name(name), jobs.Quickly(runningSum(harness.Config{"connector.class": "FileStreamSink", "topics": in, "file": path})))
	return resetJob{name, feed, func() []string {
		b, err := os.ReadFile(path)
		if err != nil {
			return nil
		}
		return strings.Fields(string(b))
	}}
}

func (j resetJob) want(d *harness.Daemon, want ...string) {
	d.Eventually(fmt.Sprintf("%s comes to %v", j.name, want), func() error {
		if got := j.got(); !slices.Equal(got, want) {
			return fmt.Errorf("it is %v", got)
		}
		return nil
	})
}

// stop stops the connector and waits until its offsets can be changed.
func (j resetJob) stop(d *harness.Daemon) {
	d.Must(204, "PUT", d.Connector(j.name)+"/stop", nil)
	d.Eventually(j.name+" is stopped", func() error {
		s, err := d.Status(d.Name(j.name))
		if err == nil && (s.Connector.State != "STOPPED" || len(s.Tasks) > 0) {
			err = fmt.Errorf("it is %v", s)
		}
		return err
	})
}

// TestResetOffsetsAndStateAcrossKills kills the process between the steps of a reset. Afterwards,
// either nothing has been reset or everything.
func TestResetOffsetsAndStateAcrossKills(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	before, after := []string{"0", "1", "3", "8"}, []string{"0", "1", "3", "0", "1", "3", "8"}
	for _, c := range []struct {
		point string
		want  []string
	}{{"", after}, {"in-reset", before}, {"after-reset", after}} {
		for kind, start := range map[string]func(*testing.T, *harness.Daemon, string) resetJob{"source": resetSource, "sink": resetSink} {
			t.Run(kind+"/"+c.point, func(t *testing.T) {
				if c.point != "" {
					d.Stop()
					d.SetCrash(c.point, 1)
					d.Start()
				}
				j := start(t, d, kind+c.point)
				j.want(d, "0", "1", "3")
				j.stop(d)
				code, answer, err := d.Call("DELETE", d.Connector(j.name)+"/offsets", nil)
				if c.point == "" && code != 200 {
					t.Fatalf("reset returned %d %s, %v", code, answer, err)
				}
				if c.point != "" {
					d.WaitExit()
					d.SetEnv()
					d.Start()
				}
				j.feed("5")
				d.Must(202, "PUT", d.Connector(j.name)+"/resume", nil)
				j.want(d, c.want...)
			})
		}
	}
}

// TestAlterOffsetsWithState moves a source back to its second line with each value of the parameter
// state, and resets only the state with `connectd state reset`.
func TestAlterOffsetsWithState(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	j := resetSource(t, d, "sum")
	j.want(d, "0", "1", "3")
	at := d.Connector("sum")
	d.Must(400, "DELETE", at+"/state", nil) // still running
	j.stop(d)
	secondLine := map[string]any{"offsets": []any{map[string]any{
		"partition": map[string]any{"filename": filepath.Join(d.Dir, "sum.txt")}, "offset": map[string]any{"position": 2}}}}
	for query, status := range map[string]int{"": 400, "?state=kep": 400} {
		answer := d.Must(status, "PATCH", at+"/offsets"+query, secondLine)
		if !strings.Contains(answer, "state=keep") || !strings.Contains(answer, "state=reset") {
			t.Errorf("response to %q: %s", query, answer)
		}
	}
	d.Must(200, "PATCH", at+"/offsets?state=keep", secondLine)
	d.Must(202, "PUT", at+"/resume", nil)
	j.want(d, "0", "1", "3", "4", "6")
	j.stop(d)
	d.Must(200, "PATCH", at+"/offsets?state=reset", secondLine)
	d.Must(202, "PUT", at+"/resume", nil)
	j.want(d, "0", "1", "3", "4", "6", "1", "3")
	j.stop(d)
	reset := exec.Command(harness.Binary(t), "state", "reset", d.Name("sum"), "--worker", d.REST)
	if out, err := reset.CombinedOutput(); err != nil || !strings.Contains(string(out), "reset successfully") {
		t.Fatalf("connectd state reset: %s, %v", out, err)
	}
	j.feed("7")
	d.Must(202, "PUT", at+"/resume", nil)
	j.want(d, "0", "1", "3", "4", "6", "1", "3", "7")
}

// TestResetIncludesRemovedTransforms removes a stateful transform, resets the offsets and adds the
// transform again. It must start with empty state.
func TestResetIncludesRemovedTransforms(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	j := resetSource(t, d, "sum")
	j.want(d, "0", "1", "3")
	at := d.Connector("sum")
	d.Must(200, "PATCH", at+"/config", map[string]any{"transforms": ""})
	j.stop(d)
	d.Must(200, "DELETE", at+"/offsets", nil)
	d.Must(200, "PATCH", at+"/config", map[string]any{"transforms": "sum"})
	d.Must(202, "PUT", at+"/resume", nil)
	j.want(d, "0", "1", "3", "0", "1", "3")
}

// TestStateRequiresMatchingTopics creates connectors whose input topics do not allow state.
func TestStateRequiresMatchingTopics(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	one, three := d.Name("one"), d.Name("three")
	d.CreateTopic(one, 1)
	d.CreateTopic(three, 3)
	sink := func(topics string) harness.Config {
		return runningSum(harness.Config{"connector.class": "FileStreamSink", "topics": topics, "file": filepath.Join(d.Dir, "out")})
	}
	byKey := sink(one + "," + three)
	byKey["transforms.sum.key"] = "key"
	keyedSource := windowConfig(one+","+three, d.Name("out"), "final")
	keyedSource["transforms.window.by"] = "key"
	for want, c := range map[string]harness.Config{
		"transforms.window.type":            windowConfig(three, d.Name("out"), "final"),
		"transforms.sum.type":               sink(three),
		one + " has 1, " + three + " has 3": byKey,
		three + " has 3":                    keyedSource,
	} {
		answer := d.Must(400, "POST", "/connectors", map[string]any{"name": d.Name("job"), "config": c})
		if !strings.Contains(answer, want) {
			t.Errorf("response does not contain %s: %s", want, answer)
		}
		c["name"] = "job"
		answer = d.Must(200, "PUT", "/connector-plugins/"+c["connector.class"]+"/config/validate", c)
		if !strings.Contains(answer, want) {
			t.Errorf("validation does not report %s: %s", want, answer)
		}
	}
	d.Create(d.Name("fits"), windowConfig(one, d.Name("out"), "final"))
}
