// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/testkit"
)

// validating is a herder that finds no errors.
type validating struct{ herder }

func (h *validating) Validate(_ context.Context, _ string, config map[string]string) (*validate.ConfigInfos, error) {
	h.config = config
	return &validate.ConfigInfos{Configs: []validate.ConfigInfo{{Value: validate.ConfigValue{Name: "b"}}}}, nil
}

// TestNullValues checks that null is an error of its setting, also where a form sends several empty fields.
func TestNullValues(t *testing.T) {
	h := &validating{}
	s := server(h)
	w := ask(s, "PUT", "/connectors/c/config", `{"b":null,"x":"1","a":null}`)
	if w.Code != 400 || !strings.Contains(w.Body.String(), `the following 2 error(s):\nNull value can not be supplied as the configuration value. Remove a instead.\nNull`) {
		t.Errorf("PUT returned %d %s", w.Code, w.Body)
	}
	w = ask(s, "PUT", "/connector-plugins/p/config/validate", `{"b":null,"x":"1","a":null}`)
	var infos validate.ConfigInfos
	testkit.Must(t, json.Unmarshal(w.Body.Bytes(), &infos))
	if w.Code != 200 || infos.ErrorCount != 2 || len(infos.Configs) != 2 || len(infos.Errors()) != 2 || len(h.config) != 1 {
		t.Errorf("validate returned %d %s for %v", w.Code, w.Body, h.config)
	}
}
