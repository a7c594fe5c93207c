// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// ledgerFormat is the first number of an encoded ledger.
const ledgerFormat = 1

// Text returns the ledger as it is stored in the offset, about 8 bytes for each table. It consists of lists of varints,
// each after its length, which are compressed. OIDs are sorted and written as differences.
func (l *Ledger) Text() string {
	b := binary.AppendUvarint([]byte{ledgerFormat}, uint64(l.At))
	list := func(numbers []uint32) {
		b = binary.AppendUvarint(b, uint64(len(numbers)))
		for _, n := range numbers {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	list([]uint32{l.publication, l.version, l.options, l.filter, l.newest})
	list(l.former)
	for _, set := range []map[uint32]bool{l.paths, l.links} {
		list(differences(slices.Sorted(maps.Keys(set))))
	}
	for _, m := range []map[uint32]uint32{l.names, l.members, l.missing, l.keys, l.values, l.topics} {
		keys := slices.Sorted(maps.Keys(m))
		list(differences(keys))
		for i, k := range keys {
			keys[i] = m[k]
		}
		list(keys)
	}
	s := l.shape
	list([]uint32{s.Topics, s.Keys, s.Values, s.Operations, s.KeyRules, s.ColumnRules, s.Writer})
	return offset.Deflated(b)
}

func differences(sorted []uint32) []uint32 {
	out := slices.Clone(sorted)
	for i := 1; i < len(out); i++ {
		out[i] -= sorted[i-1]
	}
	return out
}

var errLedger = errors.New("read stored offset: member " + offset.MemberLedger + " is damaged or of a newer version; remove it from the offset")

// ParseLedger parses the result of Text.
func ParseLedger(text string) (*Ledger, error) {
	b, err := offset.Inflated(text)
	if err != nil {
		return nil, errLedger
	}
	r := varints{rest: b}
	format, at, h := r.next(), r.next(), r.list()
	if format != ledgerFormat || len(h) != 5 {
		return nil, errLedger
	}
	l := &Ledger{At: pglogrepl.LSN(at), head: head{h[0], h[1], h[2], h[3], h[4]}, former: r.list()}
	l.paths, l.links = r.set(), r.set()
	l.names, l.members, l.missing = r.pairs(), r.pairs(), r.pairs()
	if len(r.rest) > 0 { // older versions end here
		l.keys, l.values, l.topics = r.pairs(), r.pairs(), r.pairs()
		s := r.list()
		if len(s) != 7 {
			return nil, errLedger
		}
		l.shape = settings.Shape{Topics: s[0], Keys: s[1], Values: s[2], Operations: s[3], KeyRules: s[4], ColumnRules: s[5], Writer: s[6]}
	}
	if r.damaged {
		return nil, errLedger
	}
	return l, nil
}

// varints reads an encoded ledger.
type varints struct {
	rest    []byte
	damaged bool
}

func (r *varints) next() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.damaged, r.rest = true, nil
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *varints) list() (out []uint32) {
	for n := r.next(); n > 0 && !r.damaged; n-- {
		out = append(out, uint32(r.next()))
	}
	return out
}

func (r *varints) sorted() []uint32 {
	out := r.list()
	for i := 1; i < len(out); i++ {
		out[i] += out[i-1]
	}
	return out
}

func (r *varints) set() map[uint32]bool {
	out := map[uint32]bool{}
	for _, k := range r.sorted() {
		out[k] = true
	}
	return out
}

func (r *varints) pairs() map[uint32]uint32 {
	keys, values, out := r.sorted(), r.list(), map[uint32]uint32{}
	if r.damaged = r.damaged || len(keys) != len(values); r.damaged {
		return out
	}
	for i, k := range keys {
		out[k] = values[i]
	}
	return out
}
