// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"fmt"
	"io"
	"strings"
)

// Some members of an offset have the names of all tables that are still to be read. An offset is
// written with each commit, and Kafka limits records to 1 MiB by default. Long members are therefore
// compressed, which works well for similar names.

// Members of at least packFrom bytes are compressed and begin with packedMark.
const (
	packFrom   = 4 << 10
	packedMark = "deflate:"
)

func packMember(text string) string {
	if len(text) < packFrom {
		return text
	}
	return packedMark + Deflated([]byte(text))
}

func unpackMember(text string) (string, error) {
	packed, is := strings.CutPrefix(text, packedMark)
	if !is {
		return text, nil
	}
	b, err := Inflated(packed)
	return string(b), err
}

// Deflated compresses bytes and encodes them in base64.
func Deflated(raw []byte) string {
	var b bytes.Buffer
	w, _ := flate.NewWriter(&b, flate.BestSpeed) // fails only for invalid levels
	_, _ = w.Write(raw)                          // never fails in memory
	_ = w.Close()
	return base64.RawStdEncoding.EncodeToString(b.Bytes())
}

// maxPacked is the maximum length of a member after decompression, in bytes: enough for the names of some
// 100,000 tables. A longer one is an error, because a truncated one would lack tables.
const maxPacked = 16 << 20

// Inflated undoes Deflated.
func Inflated(text string) ([]byte, error) {
	b, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil {
		return nil, err
	}
	raw, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(b)), maxPacked+1))
	if len(raw) > maxPacked {
		return nil, fmt.Errorf("more than %d bytes", maxPacked)
	}
	return raw, err
}
