// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"

	"github.com/connectd/connectd/internal/process"
)

// record is a record of a topic as the REST API returns it.
type record struct {
	Key, Value data
	Headers    []struct {
		Name  string
		Value data
	}
}

// data is a key, a value or the value of a header. Text is JSON if the format is Avro, and empty
// for a tombstone.
type data struct {
	Format, Text string
	SchemaID     int `json:"schema_id"`
}

func (r record) header(name string) string {
	for _, h := range r.Headers {
		if h.Name == name {
			return h.Value.Text
		}
	}
	return ""
}

// read waits until a topic has n committed records, and returns them. More than n are an error,
// and so is a value that is not Avro.
func (w *worker) read(ctx context.Context, topic string, n int) ([]record, error) {
	var records []record
	from := "0:0" // the topics of the demo have one partition
	err := w.until(ctx, fmt.Sprintf("topic %s has %d records", topic, n), func(ctx context.Context) error {
		var page struct {
			Records []record
			Next    string
		}
		url := fmt.Sprintf("%s/connectd/v1/topics/%s/records?limit=1000&from=%s", w.at.REST, topic, from)
		if err := process.Call(ctx, "GET", url, nil, &page); err != nil {
			return fmt.Errorf("it has %d: %w", len(records), err)
		}
		if len(page.Records) > 0 {
			records, from = append(records, page.Records...), page.Next
		}
		if len(records) < n {
			return fmt.Errorf("it has %d", len(records))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(records) != n {
		return nil, fmt.Errorf("topic %s has %d records, want %d", topic, len(records), n)
	}
	for _, r := range records {
		if r.Value.Format != "avro" && r.Value.Format != "null" {
			return nil, fmt.Errorf("topic %s has a value in the format %s, want Avro", topic, r.Value.Format)
		}
	}
	return records, nil
}

// version asks the registry which version of the value schema of a topic has this id.
func (w *worker) version(ctx context.Context, topic string, id int) (int, error) {
	var uses []struct {
		Subject string
		Version int
	}
	if err := process.Call(ctx, "GET", fmt.Sprintf("%s/schemas/ids/%d/versions", w.at.Registry, id), nil, &uses); err != nil {
		return 0, err
	}
	for _, use := range uses {
		if use.Subject == topic+"-value" {
			return use.Version, nil
		}
	}
	return 0, fmt.Errorf("schema %d is not registered for topic %s", id, topic)
}

// same compares what was read with what is expected, and names the first difference.
func same(what string, got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("%s: number %d is %s, want %s", what, i+1, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("%s: there are %d, want %d", what, len(got), len(want))
	}
	return nil
}
