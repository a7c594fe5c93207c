// SPDX-License-Identifier: Apache-2.0

package javaobject

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestReadByteMap(t *testing.T) {
	data, err := os.ReadFile("testdata/connect.offsets")
	testkit.Must(t, err)
	entries, err := ReadByteMap(data)
	testkit.Must(t, err)
	var got []string
	for _, e := range entries {
		got = append(got, fmt.Sprintf("%s %s %t", e.Key, e.Value, e.Value == nil))
	}
	slices.Sort(got)
	want := []string{`["lines",{"filename":"/data/in.txt"}] {"position":12} false`, `["lines",{"filename":"/data/old.txt"}]  true`, `["orders",{"server":"shop"}] {"lsn":4711,"snapshot":false} false`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	for n := range data {
		if _, err := ReadByteMap(data[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
	empty, err := os.ReadFile("testdata/empty.offsets")
	testkit.Must(t, err)
	if entries, err := ReadByteMap(empty); len(entries) > 0 || err != nil {
		t.Errorf("the empty map has %v, %v", entries, err)
	}
}

func FuzzReadByteMap(f *testing.F) {
	data, err := os.ReadFile("testdata/connect.offsets")
	testkit.Must(f, err)
	f.Add(data)
	f.Fuzz(func(t *testing.T, data []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		_, _ = ReadByteMap(data)
	})
}
