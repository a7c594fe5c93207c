// SPDX-License-Identifier: Apache-2.0

package types

import (
	"encoding/base64"
	"encoding/hex"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
)

// sourceText is how the text format of a type represents its bytes.
type sourceText uint8

const (
	byteaText sourceText = iota // in the notation of bytea
	plainText                   // the text is the value
)

// bytes returns the form of bytea and of types without a mapping.
func (r resolver) bytes(source sourceText) form {
	d := binaryBytes{source: source, mode: r.modes.Binary}
	t := connect.TypeString
	if d.mode == "bytes" {
		t = connect.TypeBytes
	}
	f := withoutDefaults(scalarForm(t, d, ""))
	f.hasBinary = source == byteaText
	return f
}

// binaryBytes represents bytes according to binary.handling.mode.
type binaryBytes struct {
	source sourceText
	mode   string
}

func (d binaryBytes) text(a *connect.Arena, data []byte) (connect.Value, error) {
	if d.source == plainText {
		return d.show(a, a.Copy(data)), nil
	}
	raw, err := pgvalue.DecodeBytea(a, data)
	if err != nil {
		return connect.Null(), err
	}
	return d.show(a, raw), nil
}

func (d binaryBytes) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	if d.source == plainText {
		return connect.Null(), errNoBinary
	}
	return d.show(a, a.Copy(data)), nil
}

// show takes ownership of raw.
func (d binaryBytes) show(a *connect.Arena, raw []byte) connect.Value {
	encoding := base64.StdEncoding
	switch d.mode {
	case "bytes":
		return connect.Bytes(raw)
	case "hex":
		out := a.Bytes(hex.EncodedLen(len(raw)))
		hex.Encode(out, raw)
		return connect.StringOf(out)
	case "base64-url-safe":
		encoding = base64.URLEncoding
	}
	out := a.Bytes(encoding.EncodedLen(len(raw)))
	encoding.Encode(out, raw)
	return connect.StringOf(out)
}

// bit reads bit(1) and varbit(1), which are booleans.
type bit struct{}

func (bit) text(_ *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) == 0 {
		return connect.Null(), errNoBit
	}
	if len(data) != 1 || data[0] != '0' && data[0] != '1' {
		return connect.Null(), pgvalue.Malformed("must be one bit")
	}
	return connect.Bool(data[0] == '1'), nil
}

func (bit) binary(_ *connect.Arena, data []byte) (connect.Value, error) {
	n, packed, err := pgvalue.PackedBits(data)
	switch {
	case err != nil || n > 1:
		return connect.Null(), pgvalue.ErrBinary
	case n == 0:
		return connect.Null(), errNoBit
	}
	return connect.Bool(packed[0]&0x80 != 0), nil
}

// errNoBit is the error for an empty varbit(1). Debezium 3.7 writes null.
const errNoBit = unfit("is empty, but the schema of varbit(1) is a boolean")

// bitSet decodes bit strings like Java's BitSet.toByteArray: the last bit of the text is bit 0,
// bytes are in little-endian order, trailing zero bytes are omitted.
type bitSet struct{}

func (bitSet) text(a *connect.Arena, data []byte) (connect.Value, error) {
	out := a.Bytes((len(data) + 7) / 8)
	last := len(data) - 1
	for i, c := range data {
		switch c {
		case '1':
			out[(last-i)/8] |= 1 << ((last - i) % 8)
		case '0':
		default:
			return connect.Null(), pgvalue.Malformed("must be bits")
		}
	}
	return connect.Bytes(trimZeros(out)), nil
}

func (bitSet) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	n, packed, err := pgvalue.PackedBits(data)
	if err != nil {
		return connect.Null(), err
	}
	out := a.Bytes((n + 7) / 8)
	for i := range n {
		if packed[i/8]&(0x80>>(i%8)) != 0 {
			out[(n-1-i)/8] |= 1 << ((n - 1 - i) % 8)
		}
	}
	return connect.Bytes(trimZeros(out)), nil
}

func trimZeros(b []byte) []byte {
	for len(b) > 0 && b[len(b)-1] == 0 {
		b = b[:len(b)-1]
	}
	return b
}
