// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// Record is a record of the registry's log, byte for byte as Confluent Schema Registry writes
// it. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// Key types.
const (
	keySchema        = "SCHEMA"
	keyConfig        = "CONFIG"
	keyMode          = "MODE"
	keyNoop          = "NOOP"
	keyDeleteSubject = "DELETE_SUBJECT"
	keyClearSubject  = "CLEAR_SUBJECT"
	keyContext       = "CONTEXT"
)

// recordKey is a decoded key; Subject is "" for global settings.
type recordKey struct {
	Type    string
	Subject string
	Version int
	Context string
}

// version is a version of a subject, and the value of its record. It must not be modified once
// it is part of the state.
type version struct {
	Subject    string
	Version    int
	ID         int
	Type       string // one of types, or one that Confluent Schema Registry has as a plugin
	References []avroschema.Reference
	Metadata   *avroschema.JSON // nil for none
	RuleSet    *avroschema.JSON // nil for none
	Schema     string
	Deleted    bool
	guid       string // set when it is added to the state
	md5        string // retained for Confluent Schema Registry, which writes it with encrypted metadata
}

// The schema types.
const (
	typeAvro     = "AVRO"
	typeJSON     = "JSON"
	typeProtobuf = "PROTOBUF"
)

func member(name string, v *avroschema.JSON) avroschema.Member {
	return avroschema.Member{Name: name, Value: v}
}

func object(members ...avroschema.Member) *avroschema.JSON {
	return &avroschema.JSON{Kind: avroschema.JSONObject, Members: members}
}

func (k recordKey) encode() []byte {
	members := []avroschema.Member{member("keytype", avroschema.StringJSON(k.Type))}
	magic := int64(0)
	if k.Context != "" {
		members = append(members, member("tenant", avroschema.StringJSON("default")), member("context", avroschema.StringJSON(k.Context)))
	}
	if k.Subject != "" {
		members = append(members, member("subject", avroschema.StringJSON(k.Subject)))
	}
	if k.Type == keySchema {
		members, magic = append(members, member("version", avroschema.IntJSON(int64(k.Version)))), 1
	}
	return object(append(members, member("magic", avroschema.IntJSON(magic)))...).Append(nil)
}

func decodeKey(data []byte) (k recordKey, err error) {
	v, err := avroschema.ParseJSON(data)
	if err != nil {
		return k, err
	}
	k.Type, k.Subject, k.Context = textOf(v.Get("keytype")), textOf(v.Get("subject")), textOf(v.Get("context"))
	k.Version = intOf(v.Get("version"), 0)
	if k.Type == "" {
		return k, fmt.Errorf("decode key %s: no keytype", data)
	}
	if k.Type == keySchema && (k.Subject == "" && v.Get("subject") == nil || k.Version < 1) {
		return k, fmt.Errorf("decode key %s: a schema key needs a subject and a version of at least 1", data)
	}
	return k, nil
}

func (v *version) record() Record {
	key := recordKey{Type: keySchema, Subject: v.Subject, Version: v.Version}
	members := []avroschema.Member{
		member("subject", avroschema.StringJSON(v.Subject)),
		member("version", avroschema.IntJSON(int64(v.Version))),
		member("id", avroschema.IntJSON(int64(v.ID))),
	}
	if v.md5 != "" {
		members = append(members, member("md5", avroschema.StringJSON(v.md5)))
	}
	if v.Type != typeAvro {
		members = append(members, member("schemaType", avroschema.StringJSON(v.Type)))
	}
	if len(v.References) > 0 {
		members = append(members, member("references", referencesJSON(v.References)))
	}
	if v.Metadata != nil {
		members = append(members, member("metadata", v.Metadata))
	}
	if v.RuleSet != nil {
		members = append(members, member("ruleSet", v.RuleSet))
	}
	members = append(members, member("schema", avroschema.StringJSON(v.Schema)), member("deleted", avroschema.BoolJSON(v.Deleted)))
	return Record{key.encode(), object(members...).Append(nil)}
}

func (v *version) tombstone() Record {
	return Record{recordKey{Type: keySchema, Subject: v.Subject, Version: v.Version}.encode(), nil}
}

func decodeVersion(k recordKey, data []byte) (*version, error) {
	j, err := avroschema.ParseJSON(data)
	if err != nil {
		return nil, err
	}
	v := &version{
		Subject: k.Subject, Version: k.Version, ID: intOf(j.Get("id"), -1), Type: textOf(j.Get("schemaType")),
		Metadata: presentOf(j.Get("metadata")), RuleSet: presentOf(j.Get("ruleSet")), Schema: textOf(j.Get("schema")), md5: textOf(j.Get("md5")),
	}
	if d := j.Get("deleted"); d != nil {
		v.Deleted = d.Bool
	}
	if v.Type == "" {
		v.Type = typeAvro
	}
	if v.ID < 0 {
		return nil, fmt.Errorf("decode version %d of %s: no id", k.Version, k.Subject)
	}
	v.References, err = referencesOf(j.Get("references"))
	return v, err
}

func referencesJSON(refs []avroschema.Reference) *avroschema.JSON {
	list := &avroschema.JSON{Kind: avroschema.JSONArray}
	for _, r := range refs {
		list.Items = append(list.Items, object(
			member("name", avroschema.StringJSON(r.Name)),
			member("subject", avroschema.StringJSON(r.Subject)),
			member("version", avroschema.IntJSON(int64(r.Version)))))
	}
	return list
}

func referencesOf(v *avroschema.JSON) ([]avroschema.Reference, error) {
	v = presentOf(v)
	if v == nil {
		return nil, nil
	}
	if v.Kind != avroschema.JSONArray {
		return nil, fmt.Errorf("references must be an array, not %s", v)
	}
	var refs []avroschema.Reference
	for _, item := range v.Items {
		name, subject, number := presentOf(item.Get("name")), presentOf(item.Get("subject")), presentOf(item.Get("version"))
		if name == nil || subject == nil || number == nil {
			//lint:ignore ST1005 the text is Confluent's, and part of the protocol
			return nil, fmt.Errorf("Invalid reference: %s", item)
		}
		refs = append(refs, avroschema.Reference{Name: textOf(name), Subject: textOf(subject), Version: intOf(number, 0)})
	}
	return refs, nil
}

// settingRecord returns a record whose value contains the subject, if there is one, and further
// members.
func settingRecord(keyType, subject string, more ...avroschema.Member) Record {
	var members []avroschema.Member
	if subject != "" {
		members = append(members, member("subject", avroschema.StringJSON(subject)))
	}
	return Record{recordKey{Type: keyType, Subject: subject}.encode(), object(append(members, more...)...).Append(nil)}
}

func contextRecord(context string) Record {
	return Record{recordKey{Type: keyContext, Context: context}.encode(),
		object(member("tenant", avroschema.StringJSON("default")), member("context", avroschema.StringJSON(context))).Append(nil)}
}

func deleteSubjectRecord(subject string, version int) Record {
	return settingRecord(keyDeleteSubject, subject, member("version", avroschema.IntJSON(int64(version))))
}

// presentOf returns nil for null.
func presentOf(v *avroschema.JSON) *avroschema.JSON {
	if v == nil || v.Kind == avroschema.JSONNull {
		return nil
	}
	return v
}

func textOf(v *avroschema.JSON) string {
	if v == nil || v.Kind != avroschema.JSONString {
		return ""
	}
	return v.Text
}

func intOf(v *avroschema.JSON, absent int) int {
	if n, ok := v.Int(); ok && int64(int32(n)) == n {
		return int(n)
	}
	return absent
}
