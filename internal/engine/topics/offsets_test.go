// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/testkit"
)

func parsed(t testing.TB, text string) connect.Value {
	t.Helper()
	v, err := parseOwn([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// The expected orders were recorded from java.util.HashMap.
func TestNewKeysAreOrderedLikeAJavaHashMap(t *testing.T) {
	cases := map[string]string{
		`{"topic":"t","partition":0,"cluster":"c"}`: `["x",{"cluster":"c","partition":0,"topic":"t"}]`,
		`{"partition":0,"topic":"t","cluster":"c"}`: `["x",{"cluster":"c","partition":0,"topic":"t"}]`,
		`{"filename":"/a b"}`:                       `["x",{"filename":"/a b"}]`,
		`{"server":"s"}`:                            `["x",{"server":"s"}]`,
		`{"Aa":1,"BB":2}`:                           `["x",{"Aa":1,"BB":2}]`, // equal hashes: insertion order
		`{"BB":2,"Aa":1}`:                           `["x",{"BB":2,"Aa":1}]`,
		`{}`:                                        `["x",{}]`,
	}
	for in, want := range cases {
		if got := string(newOffsetKey("x", parsed(t, in))); got != want {
			t.Errorf("%s became %s, want %s", in, got, want)
		}
	}
}

func TestCanonical(t *testing.T) {
	same := [][2]string{{`{"a":1,"b":"x"}`, `{"b":"x","a":1}`}, {`{"a":1}`, ` { "a" : 1 } `}, {`{"a":null}`, `{"a":null}`}}
	for _, c := range same {
		if canonical(parsed(t, c[0])) != canonical(parsed(t, c[1])) {
			t.Errorf("%s and %s are not equal", c[0], c[1])
		}
	}
	other := [][2]string{{`{"a":1}`, `{"a":"1"}`}, {`{"a":1}`, `{"a":2}`}, {`{"a":1}`, `{"a":1,"b":1}`}, {`{"a":null}`, `{}`}, {`{"a":true}`, `{"a":"true"}`}}
	for _, c := range other {
		if canonical(parsed(t, c[0])) == canonical(parsed(t, c[1])) {
			t.Errorf("%s and %s are equal", c[0], c[1])
		}
	}
	narrow := connect.Map([]connect.MapEntry{{Key: connect.String("a"), Value: connect.Int32(1)}})
	if canonical(narrow) != canonical(parsed(t, `{"a":1}`)) {
		t.Error("an int32 is not equal to the parsed number")
	}
}

func TestInvalidOffsetKeys(t *testing.T) {
	for _, key := range []string{"", "x", "{}", `["a"]`, `["a",{},1]`, `[1,{}]`, `["a",1]`, `["a","b"]`, `["a",{}`, `[null,{}]`} {
		if k, err := parseOffsetKey([]byte(key)); err == nil {
			t.Errorf("%q was parsed as %v", key, k)
		}
	}
	if k, err := parseOffsetKey([]byte(`["a",null]`)); err != nil || k.connector != "a" || !k.partition.IsNull() {
		t.Errorf("key with a null partition: %v, %v", k, err)
	}
}

func TestCheckPlain(t *testing.T) {
	for _, good := range []string{`{}`, `{"a":1,"b":"x","c":true,"d":null,"e":1.5}`} {
		if err := checkPlain("the source offset", parsed(t, good)); err != nil {
			t.Errorf("%s: %v", good, err)
		}
	}
	for _, bad := range []string{`{"deep":{"a":1}}`, `{"deep":[1]}`} {
		err := checkPlain("the source offset", parsed(t, bad))
		if err == nil || !strings.Contains(err.Error(), "deep") {
			t.Errorf("%s: %v", bad, err)
		}
	}
	for _, bad := range []string{`[]`, `null`, `1`} {
		if checkPlain("the source offset", parsed(t, bad)) == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

func TestStoredKeysKeepTheirBytesAndPartition(t *testing.T) {
	s := &Offsets{log: &topicLog{partitions: make([]int32, 25)}, stored: map[string]map[string]*storedOffset{}}
	// A key with another order of members, in a partition that no partitioner would choose.
	found := `["c",{"topic":"t","cluster":"k"}]`
	s.stored["c"] = map[string]*storedOffset{}
	key, err := parseOffsetKey([]byte(found))
	if err != nil {
		t.Fatal(err)
	}
	s.stored["c"][canonical(key.partition)] = &storedOffset{key: []byte(found), partition: 3, source: key.partition}
	rs, err := s.Records("c", []connect.Position{
		{Partition: parsed(t, `{"cluster":"k","topic":"t"}`), Offset: parsed(t, `{"offset":7}`)},
		{Partition: parsed(t, `{"topic":"t","cluster":"k"}`)},
		{Partition: parsed(t, `{"cluster":"k","topic":"other"}`), Offset: parsed(t, `{"offset":8}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{
		"3 " + found + ` {"offset":7}`,
		"3 " + found + " <nil>",
		fmt.Sprintf("%d %s %s", s.log.partitionOf([]byte(`["c",{"cluster":"k","topic":"other"}]`)), `["c",{"cluster":"k","topic":"other"}]`, `{"offset":8}`),
	} {
		value := "<nil>"
		if rs[i].Value != nil {
			value = string(rs[i].Value)
		}
		if got := fmt.Sprintf("%d %s %s", rs[i].Partition, rs[i].Key, value); got != want {
			t.Errorf("record %d is %s, want %s", i, got, want)
		}
	}
}

func TestRecordsRejectNestedMembers(t *testing.T) {
	s := &Offsets{log: &topicLog{partitions: make([]int32, 1)}, stored: map[string]map[string]*storedOffset{}}
	good := parsed(t, `{"a":1}`)
	for name, p := range map[string]connect.Position{
		"partition": {Partition: parsed(t, `{"a":[1]}`), Offset: good}, "offset": {Partition: good, Offset: parsed(t, `{"a":{}}`)},
		"no partition": {Offset: good},
	} {
		if _, err := s.Records("c", []connect.Position{p}); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func FuzzOffsetKey(f *testing.F) {
	for _, key := range []string{`["c",{"a":1,"b":"x"}]`, `["c",null]`, `[`, `["c",{"a":1.0e99}]`, `["\ud800",{}]`, `["c",{"a":1,"a":2}]`} {
		f.Add([]byte(key))
	}
	f.Fuzz(func(t *testing.T, key []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		k, err := parseOffsetKey(key)
		if err != nil {
			return
		}
		written := connectjson.Append(nil, connect.Array([]connect.Value{connect.String(k.connector), k.partition}))
		again, err := parseOffsetKey(written)
		if err != nil {
			t.Fatalf("%q was written as %q, which is invalid: %v", key, written, err)
		}
		if again.connector != k.connector || canonical(again.partition) != canonical(k.partition) {
			t.Fatalf("%q was written as %q, which is not equal", key, written)
		}
	})
}

func FuzzConfigRecord(f *testing.F) {
	f.Add("connector-a", []byte(`{"properties":{"a":"b","c":null}}`))
	f.Add("task-a-0", []byte(`{"properties":{}}`))
	f.Add("commit-a", []byte(`{"tasks":1000000000}`))
	f.Add("target-state-a", []byte(`{"state":"PAUSED","state.v2":"STOPPED"}`))
	f.Add("tasks-fencing-a", []byte(`{"task-count":1}`))
	f.Add("restart-connector-a", []byte(`{"include-tasks":1}`))
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		c := newConfig()
		c.replayed, c.restart = true, func(Restart) {}
		for range 2 {
			if name, err := c.applyKey(key, value, 0); err == nil && name != "" {
				c.Connector(name)
			}
		}
	})
}

func FuzzStatusRecord(f *testing.F) {
	f.Add("status-connector-a", []byte(`{"state":"RUNNING","trace":null,"worker_id":"w","generation":1,"version":null}`))
	f.Add("status-task-a-0", []byte(`{"state":"FAILED","trace":"t","worker_id":"w","generation":1}`))
	f.Add("status-topic-t:connector-a", []byte(`{"topic":{"name":"t","connector":"a","task":0,"discoverTimestamp":1}}`))
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		s := newStatus()
		if _, err := s.consume(key, value, 0); err != nil {
			return
		}
		if _, err := s.consume(key, nil, 0); err != nil {
			t.Fatalf("%q can be set but not removed: %v", key, err)
		}
		if len(s.connectors) != 0 {
			t.Fatalf("%q is still there", key)
		}
	})
}
