// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/textfile"
)

const (
	// writeBatch and writeBytes limit one request.
	writeBatch = 500
	writeBytes = 512 << 10
	maxLine    = 16 << 20
)

func newTopicsWrite() *cobra.Command {
	create := false
	cmd := command{
		use: "write TOPIC", short: "Write records to a topic, one for each line of standard input", least: 1, most: 1, complete: topicNames,
		long: "Writes a record for each line of standard input: a JSON object with value, and optionally key and headers. Strings are written as\n" +
			"text, null as null and anything else as JSON. Needs a worker of connectd.",
		example: "  echo '{\"key\": \"a\", \"value\": {\"n\": 1}}' | connectd topics write orders",
		run:     func(ctx context.Context, s *session, args []string) error { return s.write(ctx, args[0], create) },
	}.cobra()
	cmd.Flags().BoolVar(&create, "create", false, "create the topic if it does not exist, with the defaults of the brokers")
	return cmd
}

// write sends the records of standard input in batches. After an error, those of earlier batches have been written.
func (s *session) write(ctx context.Context, topic string, create bool) error {
	lines := bufio.NewScanner(textfile.NewReader(s.in))
	lines.Buffer(nil, maxLine)
	batch := browse.NewRecords{Create: create}
	written, size := 0, 0
	send := func() error {
		if len(batch.Records) == 0 && (written > 0 || !create) {
			return nil
		}
		if err := s.additions(s.Call(ctx, "POST", client.Path("connectd", "v1", "topics", topic, "records"), batch, nil)); err != nil {
			return fmt.Errorf("after %d records: %w", written, err)
		}
		written, size, batch.Records = written+len(batch.Records), 0, batch.Records[:0]
		return nil
	}
	for n := 1; lines.Scan(); n++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		r, err := parseRecord(lines.Bytes())
		if err != nil {
			return exit.Invalidf("line %d: %w; the %d records before it have been written", n, err, written)
		}
		batch.Records, size = append(batch.Records, r), size+len(lines.Bytes())
		if len(batch.Records) == writeBatch || size >= writeBytes {
			if err := send(); err != nil {
				return err
			}
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("read standard input: %w", err)
	}
	if err := send(); err != nil {
		return err
	}
	return s.printf("%s written to %s\n", recordCount(written), topic)
}

// parseRecord parses a line. An object without value would be written as a tombstone by mistake.
func parseRecord(line []byte) (r browse.NewRecord, err error) {
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(&r); err != nil {
		return r, fmt.Errorf("must be a JSON object with value, key and headers: %w", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return r, errors.New("there is more after the JSON object: write one record per line")
	}
	if r.Value == nil {
		return r, fmt.Errorf("value is missing; null writes a tombstone")
	}
	return r, nil
}

func recordCount(n int) string {
	if n == 1 {
		return "1 record"
	}
	return strconv.Itoa(n) + " records"
}
