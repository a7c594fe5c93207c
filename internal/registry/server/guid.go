// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"crypto/md5" // Confluent Schema Registry defines GUIDs as MD5 sums.
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// guidOf returns the GUID that Confluent Schema Registry 8 gives a schema. Two registries give the
// same schema the same one.
func guidOf(v *version) string {
	sum := md5.New()
	io.WriteString(sum, v.Schema)
	for _, r := range v.References {
		io.WriteString(sum, r.Name)
		io.WriteString(sum, r.Subject)
		sum.Write(binary.BigEndian.AppendUint32(nil, uint32(r.Version)))
	}
	if v.Metadata != nil {
		sum.Write([]byte{1})
		for _, part := range []string{"tags", "properties", "sensitive"} {
			addSorted(sum, v.Metadata.Get(part))
		}
	}
	if v.RuleSet != nil {
		sum.Write([]byte{1})
		for _, part := range []string{"migrationRules", "domainRules", "encodingRules"} {
			addRules(sum, v.RuleSet.Get(part))
		}
		io.WriteString(sum, textOf(v.RuleSet.Get("enableAt")))
	}
	b := sum.Sum(nil)
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func addRules(to io.Writer, rules *avroschema.JSON) {
	if rules == nil {
		return
	}
	for _, r := range rules.Items {
		for _, part := range []string{"name", "doc", "kind", "mode", "type", "tags", "params", "expr", "onSuccess", "onFailure"} {
			addSorted(to, r.Get(part))
		}
		if d := r.Get("disabled"); d != nil && d.Bool {
			to.Write([]byte{1})
		}
	}
}

// addSorted writes a text, a set of texts, or a map with its keys.
func addSorted(to io.Writer, v *avroschema.JSON) {
	if v == nil {
		return
	}
	io.WriteString(to, textOf(v))
	items := slices.Clone(v.Items)
	slices.SortFunc(items, func(a, b *avroschema.JSON) int { return cmp.Compare(a.Text, b.Text) })
	for _, item := range items {
		addSorted(to, item)
	}
	members := slices.Clone(v.Members)
	slices.SortFunc(members, func(a, b avroschema.Member) int { return cmp.Compare(a.Name, b.Name) })
	for _, m := range members {
		io.WriteString(to, m.Name)
		addSorted(to, m.Value)
	}
}

type contextEntity struct {
	Context string `json:"context"`
	ID      int    `json:"id"`
}

// withGUID returns the schema with a GUID in each context that has it.
func (s *state) withGUID(guid string) (found []*content, ids []contextEntity) {
	ids = []contextEntity{}
	for _, context := range append([]string{defaultContext}, s.otherContexts()...) {
		sp := s.spaces[context]
		if sp == nil {
			continue
		}
		for _, c := range sp.byID {
			if c.guid == guid {
				found, ids = append(found, c), append(ids, contextEntity{context, c.id})
				break
			}
		}
	}
	return found, ids
}

func (s *Server) getGUID(c *call) (any, error) {
	return read(c.Context(), s, func(st *state) (any, error) {
		found, _ := st.withGUID(c.args[0])
		if len(found) == 0 {
			return nil, fail(40403, "Schema %s not found", c.args[0])
		}
		return st.formatted(c, found[0].registrations(withDeleted)[0]).schemaEntity(), nil
	})
}

func (s *Server) idsOfGUID(c *call) (any, error) {
	return read(c.Context(), s, func(st *state) (any, error) {
		_, ids := st.withGUID(c.args[0])
		return ids, nil
	})
}
