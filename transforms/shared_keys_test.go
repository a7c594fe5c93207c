// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

var update = flag.Bool("update", false, "write the table of shared keys")

// sharedKeys are the keys of stateful steps that have one meaning everywhere, in their short form.
var sharedKeys = []string{"group.by", "timestamp.field", "timestamp.format", "timestamp.zone", "grace", "late", "future.max", "null.key", "idle", "close.idle"}

// statefulSteps are all stateful transforms with their least configuration, the older name of group.by, and the
// shared keys that they do not have.
var statefulSteps = []struct {
	name    string
	config  props
	alias   string
	without []string
}{
	{"Window", props{"size": "1s", "aggregates": "n=count()"}, "by=key", []string{"idle"}},
	{"Join", props{"left": "value.n % 2 == 0", "right": "value.n % 2 == 1", "within": "1s"}, "", nil},
	{"Match", props{"define": "a=true", "pattern": "a a", "within": "1s"}, "", []string{"idle"}},
	{"Distinct", props{"id": "value.n", "within": "1s"}, "", []string{"idle"}},
	{"Hold", props{"for": "1s"}, "", []string{"idle"}},
	{"Repartition", props{}, "", []string{"close.idle"}},
	{"StatefulMap", props{"next": "value.n", "ttl": "1s"}, "key=key", []string{"idle"}},
	{"CartJoin", props{}, "key.field=user_id", []string{"timestamp.field", "timestamp.format", "timestamp.zone", "grace", "late", "future.max", "idle", "close.idle"}},
}

// forEachStep runs a test for each step that has a shared key, or for all if key is empty.
func forEachStep(t *testing.T, key string, test func(t *testing.T, name string, config props)) {
	for _, s := range statefulSteps {
		if !slices.Contains(s.without, key) {
			t.Run(s.name, func(t *testing.T) { test(t, s.name, maps.Clone(s.config)) })
		}
	}
}

// with returns a configuration with more settings, given as key=value.
func with(config props, more ...string) props {
	out := maps.Clone(config)
	for _, kv := range more {
		k, v, _ := strings.Cut(kv, "=")
		out[k] = v
	}
	return out
}

func TestAllStatefulStepsAreInTheTable(t *testing.T) {
	var listed []string
	for _, s := range statefulSteps {
		listed = append(listed, s.name)
		if _, ok := plugins.MustBuild(t, s.name, s.config).(connect.Stateful); !ok {
			t.Errorf("%s has no state", s.name)
		}
	}
	for _, p := range Plugins() {
		if p.Config.Key("group.by") != nil && !slices.Contains(listed, p.Class) {
			t.Errorf("%s has group.by and is not in the table", p.Class)
		}
	}
}

// TestSharedKeys checks which of the shared keys each step has, and that streams.md says the same.
func TestSharedKeys(t *testing.T) {
	list := connect.Plugins{Transforms: plugins}
	header, line := "| |", "|---|"
	rows := make([]string, len(sharedKeys))
	for i, key := range sharedKeys {
		rows[i] = "| `" + key + "` |"
	}
	for _, s := range statefulSteps {
		header, line = header+" `"+s.name+"` |", line+"---|"
		keys := list.Transform(s.name).Config
		for i, key := range sharedKeys {
			k := keys.Key(key)
			if k == nil {
				k = keys.Key(key + ".ms")
			}
			if (k == nil) != slices.Contains(s.without, key) {
				t.Errorf("%s has %s: %t", s.name, key, k != nil)
			}
			rows[i] += " " + defaultOf(k) + " |"
		}
	}
	table := header + "\n" + line + "\n" + strings.Join(rows, "\n") + "\n"
	connecttest.PageTables(t, "streams.md", map[string]string{"shared keys": table}, *update)
}

// defaultOf writes the default of a key for the table.
func defaultOf(k *connect.ConfigKey) string {
	switch {
	case k == nil:
		return "–"
	case k.Null:
		return "not set"
	case strings.HasSuffix(k.Name, ".ms") && k.Default != "0":
		ms, _ := connect.ParseMillis(k.Default)
		return "`" + strings.TrimSuffix(strings.TrimSuffix((time.Duration(ms)*time.Millisecond).String(), "0s"), "0m") + "`"
	}
	return "`" + k.Default + "`"
}

// Each duration can be set with a unit, and with or without .ms in its name.
func TestSharedDurations(t *testing.T) {
	list := connect.Plugins{Transforms: plugins}
	for _, key := range []string{"grace", "future.max", "idle", "close.idle"} {
		forEachStep(t, key, func(t *testing.T, name string, config props) {
			for text, want := range map[string]int64{"3s": 3000, "5m": 300_000, "1h": 3_600_000, "7d": 604_800_000, "1500": 1500} {
				for _, spelling := range []string{key, key + ".ms"} {
					c, errs := list.Transform(name).Config.Parse(with(config, spelling+"="+text))
					if got := c.Int64(key + ".ms"); len(errs) > 0 || got != want {
						t.Errorf("%s=%s is %d, %v", spelling, text, got, errs)
					}
				}
			}
			if got := plugins.ConfigErrors(name, with(config, key+"=3 weeks")); !strings.Contains(got, "Invalid value 3 weeks for configuration "+key+".ms") {
				t.Errorf("3 weeks: %s", got)
			}
		})
	}
}

func TestMisspeltSharedKeys(t *testing.T) {
	list := connect.Plugins{Transforms: plugins}
	for wrong, key := range map[string]string{
		"group_by": "group.by", "gruop.by": "group.by", "timestamp.feild": "timestamp.field", "timestampformat": "timestamp.format", "timezone": "",
		"grase": "grace", "graceMs": "grace.ms", "lat": "late", "futur.max": "future.max", "nul.key": "null.key", "null.keys": "null.key", "idel.ms": "idle.ms", "close.idel": "close.idle",
	} {
		forEachStep(t, strings.TrimSuffix(key, ".ms"), func(t *testing.T, name string, config props) {
			errs := list.Transform(name).Config.Unknown(with(config, wrong+"=x"))
			if want := "did you mean " + key + "?"; len(errs) != 1 || key != "" && errs[0].Hint != want {
				t.Errorf("%s: %v, want %s", wrong, errs, want)
			}
		})
	}
}

func TestGroupByTwice(t *testing.T) {
	for _, s := range statefulSteps {
		alias, value, _ := strings.Cut(s.alias, "=")
		if alias == "" {
			continue
		}
		want := fmt.Sprintf("Invalid value %s for configuration %s: is an older name for group.by, and both are set (remove %[2]s)", value, alias)
		if got := plugins.ConfigErrors(s.name, with(s.config, s.alias, "group.by=value.a")); got != want {
			t.Errorf("%s: %q, want %q", s.name, got, want)
		}
		if got := plugins.ConfigErrors(s.name, with(s.config, s.alias)); got != "" {
			t.Errorf("%s with %s: %s", s.name, s.alias, got)
		}
	}
}

// anyInput is valid input for all steps.
const anyInput = `{"n":2,"g":%s,"at":"2026-01-01 00:00:00","type":"order","order_id":1}`

func inputAt(t *testing.T, group string, ts int64) connect.Record {
	r := steptest.Record(t, group, fmt.Sprintf(anyInput, group))
	r.Timestamp = ts
	return r
}

func TestNullKey(t *testing.T) {
	forEachStep(t, "null.key", func(t *testing.T, name string, config props) {
		for _, by := range []string{"key", "value.g", "value.missing"} {
			config := with(config, "group.by="+by)
			if name == "CartJoin" && by != "key" {
				by += " " // a plain field has messages of its own
			}
			refusing := connecttest.NewStep(plugins.MustBuild(t, name, with(config, "null.key=error")))
			if got := steptest.Apply(refusing, inputAt(t, "null", 1000)); !strings.HasSuffix(got, ": the record has no key to group by") && !strings.HasSuffix(by, " ") || !strings.HasPrefix(got, "error: ") {
				t.Errorf("group.by=%s null.key=error: %s", by, got)
			}
			dropping := connecttest.NewStep(plugins.MustBuild(t, name, with(config, "null.key=drop")))
			if got := steptest.Apply(dropping, inputAt(t, "null", 1000)); got != "" || dropping.Dropped["records_without_key"] != 1 {
				t.Errorf("group.by=%s null.key=drop: %q, reported %v", by, got, dropping.Dropped)
			}
		}
	})
}

func TestRecordsFromTheFuture(t *testing.T) {
	const now, hour = int64(1_700_000_000_000), int64(3_600_000)
	run := func(t *testing.T, name string, config props) (string, *connecttest.Step) {
		step := connecttest.NewStep(plugins.MustBuild(t, name, config))
		step.ReadAt = now
		return steptest.Apply(step, inputAt(t, `"a"`, now+2*hour)), step
	}
	forEachStep(t, "future.max", func(t *testing.T, name string, config props) {
		if got, step := run(t, name, config); got != "" || step.Dropped["future_records"] != 1 || step.State.StreamTime() > now {
			t.Errorf("by default: %q, reported %v, stream time %d", got, step.Dropped, step.State.StreamTime())
		}
		if got, _ := run(t, name, with(config, "late=error")); !strings.HasPrefix(got, "error: ") || !strings.Contains(got, "future.max.ms is 3600000") {
			t.Errorf("late=error: %s", got)
		}
		if got, step := run(t, name, with(config, "future.max=3h")); strings.HasPrefix(got, "error") || len(step.Dropped) > 0 || step.State.StreamTime() != now+2*hour {
			t.Errorf("future.max=3h: %q, reported %v, stream time %d", got, step.Dropped, step.State.StreamTime())
		}
	})
}

func TestLateRecords(t *testing.T) {
	run := func(t *testing.T, name string, config props) (string, *connecttest.Step) {
		step := connecttest.NewStep(plugins.MustBuild(t, name, config))
		steptest.Apply(step, inputAt(t, `"a"`, 100_000))
		return steptest.Apply(step, inputAt(t, `"a"`, 50_000)), step
	}
	forEachStep(t, "late", func(t *testing.T, name string, config props) {
		if got, step := run(t, name, with(config, "grace=0s")); got != "" || step.Late != 1 || step.Dropped["late_records"] != 1 {
			t.Errorf("by default: %q, reported %v", got, step.Dropped)
		}
		if got, _ := run(t, name, with(config, "grace=0s", "late=error")); !strings.HasPrefix(got, "error: ") || !strings.Contains(got, "the record of 50000 is late: ") {
			t.Errorf("late=error: %s", got)
		}
		if got, step := run(t, name, with(config, "grace=1m")); strings.HasPrefix(got, "error") || step.Late > 0 {
			t.Errorf("grace=1m: %q, reported %v", got, step.Dropped)
		}
	})
}

func TestTimesOfAField(t *testing.T) {
	forEachStep(t, "timestamp.field", func(t *testing.T, name string, config props) {
		for zone, want := range map[string]int64{"UTC": 1767225600000, "Europe/Berlin": 1767222000000} {
			step := connecttest.NewStep(plugins.MustBuild(t, name, with(config, "timestamp.field=at", "timestamp.format=yyyy-MM-dd HH:mm:ss", "timestamp.zone="+zone)))
			if got := steptest.Apply(step, inputAt(t, `"a"`, 1000)); strings.HasPrefix(got, "error") || step.State.StreamTime() != want {
				t.Errorf("%s: %q, stream time %d, want %d", zone, got, step.State.StreamTime(), want)
			}
		}
		step := connecttest.NewStep(plugins.MustBuild(t, name, with(config, "timestamp.field=missing")))
		if got := steptest.Apply(step, inputAt(t, `"a"`, 1000)); !strings.HasSuffix(got, ": timestamp field missing: the field is null or missing") {
			t.Errorf("without the field: %s", got)
		}
		if got := plugins.ConfigErrors(name, with(config, "timestamp.format=epoch_s")); !strings.Contains(got, "needs timestamp.field") {
			t.Errorf("a format alone: %q", got)
		}
		if got := plugins.ConfigErrors(name, with(config, "timestamp.zone=Europe/Berlni", "timestamp.field=at")); !strings.Contains(got, "timestamp.zone") {
			t.Errorf("an unknown zone: %q", got)
		}
	})
}

// The least close.idle of each step moves stream time no further than the clock, so the next record counts as if the
// step had waited for it. Windows can be closed early; then this is true of the next window.
func TestRecordsAfterCloseIdle(t *testing.T) {
	least := map[string]int64{"Window": 100, "Join": 100, "Match": 1000, "Distinct": 2000, "Hold": 1000, "StatefulMap": 1000}
	forEachStep(t, "close.idle", func(t *testing.T, name string, config props) {
		if got := plugins.ConfigErrors(name, with(config, fmt.Sprint("close.idle=", least[name]-1))); !strings.Contains(got, "close.idle.ms") {
			t.Errorf("less than %d ms: %q", least[name], got)
		}
		config = with(config, fmt.Sprint("close.idle=", least[name]))
		tr := plugins.MustBuild(t, name, config)
		if got := connect.DeclarationOf(tr).CloseAfter; got != least[name] {
			t.Errorf("it closes after %d", got)
		}
		step := connecttest.NewStep(tr)
		first := steptest.Apply(step, inputAt(t, `"a"`, 100_000))
		for step.State.Timers() > 0 {
			step.State.Advance(step.State.StreamTime() + 1)
		}
		if next := steptest.Apply(step, inputAt(t, `"a"`, 100_000+max(least[name], 1000)+1)); strings.HasPrefix(next, "error") || step.Late > 0 || name != "Window" && next != first {
			t.Errorf("the first record gives %q, the next %q, %d late", first, next, step.Late)
		}
		if step.State.Timers() == 0 {
			t.Error("the step does not wait for anything after the next record")
		}
	})
}
