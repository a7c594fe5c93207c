// SPDX-License-Identifier: Apache-2.0

package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/recordbatch"
	"github.com/connectd/connectd/internal/testkit"
)

// raw returns a batch of records, given as their bytes without the length prefix.
func raw(codec int, records ...string) []byte {
	var body []byte
	for i, r := range records {
		r = numbered(byte(i), r)
		body = append(binary.AppendVarint(body, int64(len(r))), r...)
	}
	return rawBatch(codec, len(records), body)
}

// rawBatch returns a batch of count records, compressed with the codec.
func rawBatch(codec, count int, records []byte) []byte {
	spec := batchSpec{producer: Producer{-1, -1}, seq: -1, recs: make([]rec, count)}
	b := append(spec.bytes()[:recordbatch.HeadSize], compress(codec, records)...)
	b[22] = byte(codec)
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-recordbatch.LengthEnd))
	recordbatch.Seal(b)
	return b
}

// A record consists of attributes, timestamp and offset delta (# is replaced by the latter),
// key "k", a null value, and the headers, which the test cases append.
const upToHeaders = "\x00\x00#\x02k\x01"

// numbered inserts the offset delta i into a record.
func numbered(i byte, record string) string {
	return strings.Replace(record, "#", string(rune(2*i)), 1)
}

func TestRecordsAreChecked(t *testing.T) {
	o := quiet(t.TempDir())
	o.CheckRecords = true
	s := open(t, o)
	l := topicOf(t, s, "t", 1, nil)[0]
	for _, tt := range []struct {
		name, record, fault string // fault is "" for valid records
	}{
		{"no headers", upToHeaders + "\x00", ""},
		{"empty header key, null header value", upToHeaders + "\x04\x00\x01\x00\x02v", ""},
		{"null header key", upToHeaders + "\x02\x01\x02v", "header key is null"},
		{"second header key is null", upToHeaders + "\x04\x02h\x02v\x01\x02v", "header key is null"},
		{"negative number of headers", upToHeaders + "\x01", "number of headers"},
		{"more headers than bytes", upToHeaders + "\x7e\x00\x00", "number of headers"},
		{"no number of headers", upToHeaders, "number of headers"},
		{"bytes after an empty header list", upToHeaders + "\x00\x00", "unexpected bytes"},
		{"bytes after the headers", upToHeaders + "\x02\x00\x00\x00", "unexpected bytes"},
		{"header key beyond the record", upToHeaders + "\x02\x20h\x00", "header key exceeds"},
		{"header value beyond the record", upToHeaders + "\x02\x02h\x20v", "header value exceeds"},
		{"header without value", upToHeaders + "\x02\x02h", "header value exceeds"},
		{"value beyond the record", "\x00\x00#\x02k\x20v\x00", "value exceeds"},
		{"key beyond the record", "\x00\x00#\x20k\x00", "key exceeds"},
		{"attributes alone", "\x00", "timestamp delta"},
		{"nothing", "", "length"},
		{"a varint that does not end", "\x00\x80", "timestamp delta"},
		{"offset delta too large", "\x00\x00\x04\x02k\x01\x00", "unexpected offset delta"},
		{"offset delta below zero", "\x00\x00\x01\x02k\x01\x00", "unexpected offset delta"},
		{"offset delta of more than 32 bits", "\x00\x00\x80\x80\x80\x80\x80\x01\x02k\x01\x00", "malformed offset delta"},
		{"key length in more bytes than Kafka reads", "\x00\x00#\x82\x80\x80\x80\x80\x00k\x01\x00", "key exceeds"},
		{"key length in three bytes", "\x00\x00#\x82\x80\x00k\x01\x00", ""},
		{"time of ten bytes", "\x00\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01#\x02k\x01\x00", ""},
		{"time of eleven bytes", "\x00\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x00#\x02k\x01\x00", "timestamp delta"},
	} {
		for _, codec := range []int{compression.None, compression.LZ4, compression.Zstd} {
			t.Run(fmt.Sprint(tt.name, " in codec ", codec), func(t *testing.T) {
				for _, batch := range [][]byte{raw(codec, tt.record), raw(codec, upToHeaders+"\x00", tt.record)} {
					_, err := l.Append(batch)
					if tt.fault == "" {
						testkit.Must(t, err)
						continue
					}
					if wantCode(t, err, CodeInvalidRecord); !strings.Contains(err.Error(), tt.fault) {
						t.Errorf("error %v", err)
					}
				}
			})
		}
	}
	missing := raw(compression.None, upToHeaders+"\x00", upToHeaders+"\x00")
	missing[26], missing[60] = 0, 1 // the header declares one record
	recordbatch.Seal(missing)
	_, err := l.Append(missing)
	wantCode(t, err, CodeInvalidRecord)
	torn := raw(compression.Zstd, upToHeaders+"\x00")
	torn[recordbatch.HeadSize]++
	recordbatch.Seal(torn)
	_, err = l.Append(torn)
	wantCode(t, err, CodeCorruptMessage)
}

func TestFirstRecordIsAlwaysChecked(t *testing.T) {
	s := open(t, quiet(t.TempDir()))
	l := topicOf(t, s, "t", 1, nil)[0]
	good, bad := upToHeaders+"\x00", upToHeaders+"\x02\x01\x02v"
	_, err := l.Append(raw(compression.None, bad, good))
	wantCode(t, err, CodeInvalidRecord)
	for _, batch := range [][]byte{raw(compression.None, good, bad), raw(compression.Gzip, bad)} {
		_, err := l.Append(batch)
		testkit.Must(t, err)
	}
}

// TestOversizedBatchesGetMessageTooLarge expects the error code upon which Java clients split a
// batch.
func TestOversizedBatchesGetMessageTooLarge(t *testing.T) {
	s := open(t, quiet(t.TempDir()))
	l := topicOf(t, s, "t", 1, map[string]string{"cleanup.policy": "compact"})[0]
	const size = compression.MaxSize
	record := binary.AppendVarint(nil, size+11)
	record = append(record, 0, 0, 0, 2, 'k')
	record = binary.AppendVarint(record, size)
	var out bytes.Buffer
	w, err := zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	testkit.Must(t, err)
	_, err = w.Write(record)
	testkit.Must(t, err)
	_, err = io.CopyN(w, zeros{}, size+1)
	testkit.Must(t, err)
	testkit.Must(t, w.Close())
	p := append(rawBatch(compression.None, 1, nil), out.Bytes()...)
	p[22] = compression.Zstd
	binary.BigEndian.PutUint32(p[8:], uint32(len(p)-recordbatch.LengthEnd))
	recordbatch.Seal(p)
	_, err = l.Append(p)
	wantCode(t, err, CodeMessageTooLarge)
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// TestCorruptCompressedRecords changes the codec's checksum after the records.
func TestCorruptCompressedRecords(t *testing.T) {
	s := open(t, quiet(t.TempDir()))
	l := topicOf(t, s, "t", 1, map[string]string{"cleanup.policy": "compact"})[0]
	for _, codec := range []int{compression.Gzip, compression.LZ4, compression.Zstd} {
		p := raw(codec, upToHeaders+"\x00", upToHeaders+"\x00")
		p[len(p)-5]++
		recordbatch.Seal(p)
		_, err := l.Append(p)
		wantCode(t, err, CodeCorruptMessage)
	}
}
