// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func withBody(text string) *http.Request {
	return httptest.NewRequest(http.MethodPost, "/", strings.NewReader(text))
}

func TestBodiesAsWindowsSavesThem(t *testing.T) {
	for name, encode := range map[string]func(string) *http.Request{
		"UTF-8": func(s string) *http.Request { return withBody("\ufeff" + s) },
		"UTF-16": func(s string) *http.Request {
			return withBody("\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00")
		},
	} {
		if c, err := decodeCreate(encode(`{"name":12,"config":{"a":"b"}}`)); err != nil || c.name != "12" || c.config["a"] != "b" {
			t.Errorf("%s: create: %+v, %v", name, c, err)
		}
		if c, err := decodeConfig(encode(`{"a":"b"}`)); err != nil || c["a"] != "b" {
			t.Errorf("%s: configuration: %v, %v", name, c, err)
		}
		if ps, err := decodePositions(encode(`{"offsets":[{"partition":{},"offset":null}]}`)); err != nil || len(ps) != 1 {
			t.Errorf("%s: offsets: %v, %v", name, ps, err)
		}
		var object struct{ A string }
		if err := decodeObject(encode(`{"a":"b"}`).Body, &object); err != nil || object.A != "b" {
			t.Errorf("%s: object: %v, %v", name, object, err)
		}
	}
}

func TestUnknownMembersOfOffsets(t *testing.T) {
	for _, body := range []string{`{"ofsets":[]}`, `{"offsets":[{"partition":{},"ofset":{"position":1}}]}`} {
		if _, err := decodePositions(withBody(body)); err == nil || !strings.Contains(err.Error(), `unknown member "ofset`) {
			t.Errorf("%s: %v", body, err)
		}
	}
}
