// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"encoding/hex"
	"fmt"
	"hash"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
	"github.com/connectd/connectd/internal/java/javaobject"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// ColumnRules mask, truncate and annotate column values. They are immutable and safe for concurrent
// use. Values in record keys are never changed.
type ColumnRules struct {
	Masks            []ColumnRule // masks with asterisks, then hashes, then truncations; the first match applies
	propagateColumns pattern.List
	propagateTypes   pattern.List
}

// ColumnRule is one key of the families column.mask and column.truncate.
type ColumnRule struct {
	Columns pattern.List
	stars   string   // the mask, if it consists of asterisks
	Length  int      // maximum length after truncation; -1 for none
	hash    *hashing // nil for none
	Key     string   // configuration key
}

// Families of keys whose names contain a number, or an algorithm and a salt.
var (
	truncateKey = regexp.MustCompile(`^column\.truncate\.to\.(.+)\.chars$`)
	starsKey    = regexp.MustCompile(`^column\.mask\.with\.(.+)\.chars$`)
	hashKey     = regexp.MustCompile(`^column\.mask\.hash\.(v2\.)?([^.]+)\.with\.salt\.(.+)$`)
)

// maxStars limits the length of a mask, and so the memory per value.
const maxStars = 1 << 16

// newColumnRules reads the families of keys from props. A malformed key is an error, since its
// column would be written unmasked.
func newColumnRules(m *javaregex.Matcher, props map[string]string) (*ColumnRules, connect.ConfigErrors) {
	r := &ColumnRules{}
	var errs connect.ConfigErrors
	for _, name := range sortedKeys(props) {
		if !strings.HasPrefix(name, "column.mask.") && !strings.HasPrefix(name, "column.truncate.") {
			continue
		}
		rule, err := parseColumnRule(m, name, props[name])
		if err != nil {
			errs = append(errs, *Invalid(HideSalt(name), "", err.Error(), ""))
			continue
		}
		r.Masks = append(r.Masks, *rule)
	}
	slices.SortStableFunc(r.Masks, func(a, b ColumnRule) int { return a.strength() - b.strength() })
	for key, to := range map[string]*pattern.List{"column.propagate.source.type": &r.propagateColumns, "datatype.propagate.source.type": &r.propagateTypes} {
		patterns, err := pattern.ParseList(m, props[key])
		if err != nil {
			errs = append(errs, *Invalid(key, props[key], err.Error(), ""))
		}
		*to = patterns
	}
	return r, errs
}

func sortedKeys[V any](props map[string]V) []string {
	names := make([]string, 0, len(props))
	for name := range props {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// strength orders rules: those that hide more come first.
func (r *ColumnRule) strength() int {
	switch {
	case r.hash != nil:
		return 1
	case r.Length >= 0:
		return 2
	}
	return 0
}

// HideSalt removes the salt, which is part of the key's name, for messages.
func HideSalt(name string) string {
	if before, _, ok := strings.Cut(name, ".with.salt."); ok {
		return before + ".with.salt." + connect.Hidden
	}
	if strings.HasPrefix(name, "column.mask.hash.") {
		return "column.mask.hash." + connect.Hidden
	}
	return name
}

func parseColumnRule(matcher *javaregex.Matcher, name, value string) (*ColumnRule, error) {
	columns, err := pattern.ParseList(matcher, value)
	if err != nil {
		return nil, err
	}
	rule := &ColumnRule{Columns: columns, Length: -1, Key: name}
	if m := hashKey.FindStringSubmatch(name); m != nil {
		rule.hash, err = newHashing(m[2], m[3], m[1] != "")
		return rule, err
	}
	m := truncateKey.FindStringSubmatch(name)
	stars := m == nil
	if stars {
		m = starsKey.FindStringSubmatch(name)
	}
	if m == nil {
		return nil, fmt.Errorf("the key must have the form column.truncate.to.N.chars, column.mask.with.N.chars or column.mask.hash[.v2].ALGORITHM.with.salt.SALT")
	}
	n, err := strconv.Atoi(m[1])
	if err != nil || n < 0 || stars && n > maxStars {
		return nil, fmt.Errorf("'%s' in the key must be a number from 0 to %d", m[1], maxStars)
	}
	if stars {
		rule.stars = strings.Repeat("*", n)
		return rule, nil
	}
	rule.Length = n
	return rule, nil
}

// ForColumn returns what happens to a column. typeName is the name in pg_type. length is the
// declared length as Debezium counts it: 2147483647 for text, -1 for unknown.
//
// mask replaces values and is nil for columns that stay unchanged. Text columns are masked with
// asterisks, even if they are null, or hashed; strings and bytes of any type can be truncated. mask
// must not be called concurrently; its results live in the arena. propagate is set if the field
// schema gets the source type as parameters. If several rules match, the one that hides most
// applies, and a masked column does not propagate its type. Debezium applies truncation, asterisks,
// propagation and hash in this order.
func (r *ColumnRules) ForColumn(schema, table, column, typeName string, length int) (mask func(a *connect.Arena, v connect.Value) connect.Value, propagate bool) {
	name := schema + "." + table + "." + column
	if rule := r.rule(name); rule != nil {
		return rule.mask(typeName, length), false
	}
	return nil, r.propagateColumns.Match(name) || r.propagateTypes.Match(schema+"."+table+"."+typeName)
}

// Parameter returns the schema parameter that Debezium sets on a masked or truncated field. ok is
// false if there is none.
func (r *ColumnRules) Parameter(schema, table, column, typeName string, length int) (name, value string, ok bool) {
	rule := r.rule(schema + "." + table + "." + column)
	switch {
	case rule == nil, rule.Length < 0 && !Maskable(typeName), length >= 0 && length <= rule.Length:
		return "", "", false
	case rule.Length < 0:
		return "masked", "true", true
	}
	return "truncateLength", strconv.Itoa(rule.Length), true
}

func (r *ColumnRules) rule(name string) *ColumnRule {
	for i := range r.Masks {
		if r.Masks[i].Columns.Match(name) {
			return &r.Masks[i]
		}
	}
	return nil
}

func (r *ColumnRule) mask(typeName string, length int) func(*connect.Arena, connect.Value) connect.Value {
	switch {
	case r.Length >= 0 && (length < 0 || length > r.Length):
		return truncation(r.Length)
	case r.Length >= 0 || !Maskable(typeName):
		return nil
	case r.hash != nil:
		return r.hash.mask(length)
	}
	stars := connect.String(r.stars)
	return func(*connect.Arena, connect.Value) connect.Value { return stars }
}

// unmaskable are types whose values are not free text, although some settings represent them as
// strings. Masking them would break consumers that parse them.
var unmaskable = []string{
	"bool", "int2", "int4", "int8", "float4", "float8", "numeric", "money", "oid", "smallserial", "serial", "bigserial",
	"date", "time", "timetz", "timestamp", "timestamptz", "interval", "bytea", "bit", "varbit",
	"int4range", "int8range", "numrange", "tsrange", "tstzrange", "daterange",
	"int4multirange", "int8multirange", "nummultirange", "tsmultirange", "tstzmultirange", "datemultirange",
	"point", "box", "lseg", "path", "polygon", "circle", "line", "geometry", "geography", "vector", "halfvec", "sparsevec",
}

// Maskable reports whether columns of this type can be masked or hashed.
func Maskable(typeName string) bool {
	return !strings.HasPrefix(typeName, "_") && !slices.Contains(unmaskable, strings.ToLower(typeName))
}

// truncation keeps the first n characters of a string, or the first n bytes. As in Debezium,
// characters are UTF-16 code units; a surrogate pair is dropped rather than split.
func truncation(n int) func(*connect.Arena, connect.Value) connect.Value {
	return func(_ *connect.Arena, v connect.Value) connect.Value {
		switch v.Kind() {
		case connect.KindString:
			if v.Len() > n {
				return connect.StringOf(firstUnits(v.Bytes(), n))
			}
		case connect.KindBytes:
			if v.Len() > n {
				return connect.Bytes(v.Bytes()[:n])
			}
		}
		return v
	}
}

// firstUnits returns the longest prefix of s with at most n UTF-16 code units.
func firstUnits(s []byte, n int) []byte {
	at := 0
	for at < len(s) {
		r, size := utf8.DecodeRune(s[at:])
		n--
		if r >= 0x10000 {
			n--
		}
		if n < 0 {
			break
		}
		at += size
	}
	return s[:at]
}

// hashing is one key of the family column.mask.hash.
type hashing struct {
	new  func() hash.Hash
	salt string
	v2   bool
}

// algorithms are the upper-case Java names of message digests, except MD2.
var algorithms = map[string]func() hash.Hash{
	"MD5": md5.New, "SHA": sha1.New, "SHA1": sha1.New, "SHA-1": sha1.New,
	"SHA-224": sha256.New224, "SHA-256": sha256.New, "SHA-384": sha512.New384, "SHA-512": sha512.New,
	"SHA-512/224": sha512.New512_224, "SHA-512/256": sha512.New512_256,
	"SHA3-224": func() hash.Hash { return sha3.New224() }, "SHA3-256": func() hash.Hash { return sha3.New256() },
	"SHA3-384": func() hash.Hash { return sha3.New384() }, "SHA3-512": func() hash.Hash { return sha3.New512() },
}

func newHashing(algorithm, salt string, v2 bool) (*hashing, error) {
	newHash, ok := algorithms[strings.ToUpper(algorithm)]
	if ok {
		return &hashing{new: newHash, salt: salt, v2: v2}, nil
	}
	names := algorithmNames()
	if near := connect.Nearest(algorithm, names); near != "" {
		return nil, fmt.Errorf("unknown algorithm '%s' (did you mean %s?)", algorithm, near)
	}
	return nil, fmt.Errorf("unknown algorithm '%s'; use one of %s", algorithm, strings.Join(names, ", "))
}

func algorithmNames() []string {
	names := make([]string, 0, len(algorithms))
	for name := range algorithms {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// mask returns the hexadecimal digest of salt and value, truncated to the length of the column if
// that is positive. Null stays null.
func (h *hashing) mask(length int) func(*connect.Arena, connect.Value) connect.Value {
	digest := h.new()
	sum := make([]byte, 0, digest.Size())
	var head [13]byte
	salt := []byte(h.salt)
	return func(a *connect.Arena, v connect.Value) connect.Value {
		if v.Kind() != connect.KindString {
			return v
		}
		digest.Reset()
		digest.Write(salt)
		text := v.Bytes()
		if !h.v2 {
			text = javaobject.ModifiedUTF8(text)
			digest.Write(javaobject.AppendStringHeader(head[:0], len(text)))
		}
		digest.Write(text)
		sum = digest.Sum(sum[:0])
		out := a.Bytes(2 * len(sum))
		hex.Encode(out, sum)
		if length > 0 && length < len(out) {
			out = out[:length]
		}
		return connect.StringOf(out)
	}
}
