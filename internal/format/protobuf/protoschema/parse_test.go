// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"github.com/connectd/connectd/internal/testkit"
)

const proto3 = `syntax = "proto3"; `

func TestSpellingsOfOneSchema(t *testing.T) {
	for name, c := range map[string][2]string{
		"a type name goes on in the next line": {"message A {repeated google.cloud\n    .v1. // why\n Long b = 1;}", `message A {repeated google.cloud.v1.Long b = 1;}`},
		"so does the value of a map":           {"message A {map<string, a\n.B> b = 1;}", `message A {map<string, a.B> b = 1;}`},
		"comments":                             {"/* \" { **/ option a = - /**/ 1; // '\n option b = '/*' \"//\";//", `option a = -1; option b = "/*//";`},
		"escapes are characters":               {`option a = "\377\xe9\x9\?\101";`, `option a = "ÿé\t?A";`},
		"repeated keys":                        {`option (a) = {b: 1 c <d: 2> b: [2, 3]};`, `option (a) = {b: [1, 2, 3], c: {d: 2}};`},
	} {
		got, err := Parse(proto3 + c[0])
		testkit.Must(t, err)
		want, err := Parse(proto3 + c[1])
		testkit.Must(t, err)
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s\n%s", name, d)
		}
	}
}

func TestExtensionWithinAnOption(t *testing.T) {
	l, err := link(proto3 + `option (confluent.file_meta).(a.b).c = 0x10;`)
	testkit.Must(t, err)
	normal, err := l.Normalize()
	testkit.Must(t, err)
	if !strings.Contains(l.String(), "option (confluent.file_meta).(a.b).c = 0x10;") || !strings.Contains(normal.String(), "[a.b]: {\n    c: 16\n") {
		t.Errorf("canonical form\n%s\nnormal form\n%s", l, normal)
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"message A {\n/* é\n */ string id }":              "syntax error at line 3, column 15: expecting ';'",
		`message A {string id = 1;}`:                      "line 1, column 12: unexpected label: string",
		`message A {optional string id;}`:                 "the field id has no number",
		`message A {optional string id = 4294967297;}`:    "expected an integer of 32 bits",
		`message A {optional group G = 1 {message B {}}}`: "a group can only have fields",
		`message A {reserved b;}`:                         "reserved names need quotes",
		`message a-b {}`:                                  "line 1, column 10: unexpected '-'",
		proto3 + `message A {enum b = 1;}`:                "unexpected '='",
		`option a = "\u0041";`:                            "unknown escape sequence",
		`message A {} /*/`:                                "column 14: a comment has no end",
		`syntax = "proto4";`:                              "unexpected syntax: proto4",
		`edition = "2023";`:                               "editions are not supported",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %s", text, err, want)
		}
	}
}

type panickingReader struct{}

func (panickingReader) Read([]byte) (int, error) { panic("broken") }

func TestPanicWithinTheLibraryIsAnError(t *testing.T) {
	if _, err := treeOf(panickingReader{}); err == nil || !strings.Contains(err.Error(), "broken") {
		t.Errorf("error %v", err)
	}
}

func TestParsingHasLimits(t *testing.T) {
	nested := func(n int, open, inner, end string) string {
		return strings.Repeat(open, n) + inner + strings.Repeat(end, n)
	}
	var keys strings.Builder
	for i := range 50_000 {
		fmt.Fprintf(&keys, "k%d:/**/1 ", i)
	}
	for name, c := range map[string]struct{ text, want string }{
		"the deepest message":  {nested(100, "message A {", `map<int32, A> b = 1 [c = "{{"];`, "}"), ""},
		"messages":             {nested(101, "message A {", "", "}"), "nested deeper than 100"},
		"message literals":     {"option a = {" + nested(101, "b <", "", ">") + "};", "nested deeper than 100"},
		"lists":                {"option a = " + nested(102, "[", "", "]") + ";", "nested deeper than 100"},
		"parts of a name":      {"option (a)" + strings.Repeat(".b", 100) + " = 1;", "nested deeper than 100"},
		"tokens":               {strings.Repeat(";", maxTokens), "too complex"},
		"bytes":                {strings.Repeat(" ", maxText), "at most 16777216"},
		"a long line, retried": {"option a = {" + keys.String() + "b: +1};", ""},
	} {
		check := testkit.Bounded(t, testkit.Large)
		if _, err := Parse(proto3 + c.text); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v, want %q", name, err, c.want)
		}
		check()
	}
}

// TestDescriptorsNestLikeTexts keeps a registry from storing a text that it cannot parse.
func TestDescriptorsNestLikeTexts(t *testing.T) {
	d := &pb.DescriptorProto{Name: new("A")}
	for level := 1; level <= 110; level++ {
		data, err := proto.Marshal(&pb.FileDescriptorProto{MessageType: []*pb.DescriptorProto{d}})
		testkit.Must(t, err)
		if _, err := Deserialize(base64.StdEncoding.EncodeToString(data)); (err == nil) != (level <= maxDepth) {
			t.Errorf("%d levels: error %v", level, err)
		}
		d = &pb.DescriptorProto{Name: d.Name, NestedType: []*pb.DescriptorProto{d}}
	}
}

// FuzzParse checks that stand-ins change nothing: whatever can be parsed with them has the same meaning as without.
func FuzzParse(f *testing.F) {
	f.Add(proto3 + `package a.b; message A {map<int32, A> m = 1 [(x).y = {a: [1, -2.5] [b.c]: "d"}]; oneof o {E e = 2;} reserved 3 to max; enum E {X = 0;}}`)
	f.Add(`package a-b; option (a) = [[1], +2]; message A {repeated map<A, A> m = -1; reserved 1, "a"; optional group G = 2 {}}`)
	f.Fuzz(func(t *testing.T, text string) {
		defer testkit.Bounded(t, testkit.Large)()
		want, err := Parse(text)
		if err != nil {
			return
		}
		if got, err := parse(withStandIns(want.String())); err == nil {
			if again, err := Parse(want.String()); err != nil || !cmp.Equal(got, again) {
				t.Errorf("%s\nbecomes\n%v\nand with stand-ins\n%s\nerror %v", want, again, got, err)
			}
		}
	})
}
