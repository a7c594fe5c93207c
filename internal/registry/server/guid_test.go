// SPDX-License-Identifier: Apache-2.0

package server

import (
	"testing"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// TestGUIDsAreConfluents compares with what the class Schema of Confluent Schema Registry 8.5 returns.
func TestGUIDsAreConfluents(t *testing.T) {
	parse := func(text string) *avroschema.JSON {
		v, err := avroschema.ParseJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	for want, v := range map[string]version{
		"095d71cf-1255-6b9d-5e33-0ad575b3df5d": {},
		"1765432a-5612-9619-ee69-7d71da339512": {References: []avroschema.Reference{{Name: "a.B", Subject: "b", Version: 3}}},
		"750a83d6-e312-f23b-0db3-b9181f8fa21b": {
			Metadata: parse(`{"properties":{"z":"1","a":"ü"},"tags":{"f":["PII","A"]},"sensitive":["z","a"]}`),
			RuleSet: parse(`{"migrationRules":[{"name":"m","kind":"TRANSFORM","mode":"UPGRADE","type":"JSONATA","expr":"$"}],
				"domainRules":[{"name":"r","doc":"d","kind":"CONDITION","mode":"WRITE","type":"CEL","tags":["y","x"],
				"params":{"q":"1","p":"2"},"expr":"true","onSuccess":"NONE","onFailure":"ERROR","disabled":true}]}`),
		},
	} {
		v.Schema = `"string"`
		if got := guidOf(&v); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
