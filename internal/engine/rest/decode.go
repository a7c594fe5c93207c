// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/connectorjson"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/textfile"
)

// Malformed JSON results in status 500, not 400, as in Kafka Connect: clients rely on it.

func readBody(r *http.Request) ([]byte, error) {
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, fmt.Errorf("parse request: %w", err)
	}
	if text = textfile.Decode(text); len(bytes.TrimSpace(text)) == 0 {
		return nil, fmt.Errorf("request body is missing; expected a JSON object")
	}
	return text, nil
}

// decodeObject reads a body that has one JSON object with known members, and nothing else.
func decodeObject(body io.Reader, to any) error {
	dec := json.NewDecoder(textfile.NewReader(body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(to); err != nil {
		return plainly(err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("unexpected data after the JSON object")
	}
	return nil
}

// createRequest is the body of POST /connectors.
type createRequest struct {
	name   string
	config map[string]string
	target topics.Target
	// offsets are where to start.
	offsets []connect.Position
}

func decodeCreate(r *http.Request) (createRequest, error) {
	var out createRequest
	text, err := readBody(r)
	if err != nil {
		return out, err
	}
	var body struct {
		Name         *connectorjson.Name `json:"name"`
		Config       members             `json:"config"`
		InitialState *string             `json:"initial_state"`
		Offsets      json.RawMessage     `json:"initial_offsets"`
	}
	if err := decodeObject(bytes.NewReader(text), &body); err != nil {
		return out, fmt.Errorf("parse request: %w (valid members are name, config, initial_state and initial_offsets)", err)
	}
	if body.Config == nil {
		return out, fmt.Errorf("request has no config")
	}
	if out.config, err = configOf(body.Config); err != nil {
		return out, err
	}
	if body.Name != nil {
		out.name = strings.TrimSpace(string(*body.Name))
	} else {
		out.name = out.config["name"]
	}
	if out.offsets, err = parsePositions(body.Offsets); err != nil {
		return out, err
	}
	if body.InitialState == nil {
		return out, nil
	}
	switch state := strings.ToUpper(*body.InitialState); state {
	case "RUNNING":
		out.target = topics.Started
	case "PAUSED", "STOPPED":
		out.target = topics.Target(state)
	default:
		return out, fmt.Errorf("invalid initial_state %q: must be RUNNING, PAUSED or STOPPED", *body.InitialState)
	}
	return out, nil
}

// decodeConfig decodes a plain configuration object.
func decodeConfig(r *http.Request) (map[string]string, error) {
	members, err := decodeMembers(r)
	if err != nil {
		return nil, err
	}
	return configOf(members)
}

func decodeMembers(r *http.Request) (members, error) {
	text, err := readBody(r)
	if err != nil {
		return nil, err
	}
	var all members
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, fmt.Errorf("parse request: %w", plainly(err))
	}
	return all, nil
}

// members are the members of a JSON configuration.
type members map[string]json.RawMessage

// UnmarshalJSON stops with an error as soon as a configuration exceeds the limit of settings.
func (m *members) UnmarshalJSON(text []byte) error {
	if text[0] != '{' {
		return json.Unmarshal(text, (*map[string]json.RawMessage)(m)) // null, or the wrong type
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	if _, err := dec.Token(); err != nil {
		return err
	}
	for *m = (members{}); dec.More(); {
		key, err := dec.Token()
		if err != nil {
			return err
		}
		var value json.RawMessage
		if err := dec.Decode(&value); err != nil {
			return err
		}
		if name, _ := key.(string); len(*m) < validate.MostKeys || (*m)[name] != nil {
			(*m)[name] = value
			continue
		}
		return validate.TooManyKeys()
	}
	return nil
}

// plainly rephrases type errors without the names of Go types.
func plainly(err error) error {
	var wrong *json.UnmarshalTypeError
	switch {
	case !errors.As(err, &wrong):
		return err
	case wrong.Field == "":
		return fmt.Errorf("expected a JSON object, got %s", wrong.Value)
	default:
		return fmt.Errorf("%s must not be a %s", wrong.Field, wrong.Value)
	}
}

// configOf converts members to settings; null is an error.
func configOf(members members) (map[string]string, error) {
	settings, err := flatten(members)
	if err != nil {
		return nil, err
	}
	out, nulls := withoutNulls(settings)
	if len(nulls) > 0 {
		var mistakes []string
		for _, k := range nulls {
			mistakes = append(mistakes, nullValue+" Remove "+k+" instead.")
		}
		return nil, invalidConfig(strings.Join(mistakes, "\n"))
	}
	return out, nil
}

// nullValue is the message of Kafka Connect 4.3.
const nullValue = "Null value can not be supplied as the configuration value."

// withoutNulls returns the settings that have a value, and the sorted names of the others.
func withoutNulls(settings map[string]*string) (set map[string]string, nulls []string) {
	set = make(map[string]string, len(settings))
	for _, k := range slices.Sorted(maps.Keys(settings)) {
		if v := settings[k]; v != nil {
			set[k] = *v
		} else {
			nulls = append(nulls, k)
		}
	}
	return set, nulls
}

func flatten(members members) (map[string]*string, error) {
	settings, err := connectorjson.Flatten(members)
	var wrong connect.ConfigErrors
	if errors.As(err, &wrong) {
		return nil, invalidConfig(wrong.Error())
	}
	return settings, err
}

// invalidConfig returns the error for a configuration; mistakes has one on each line.
func invalidConfig(mistakes string) error {
	return problem.BadRequest("Connector configuration is invalid and contains the following %d error(s):\n%s", strings.Count(mistakes, "\n")+1, mistakes)
}

// decodePatch decodes a patch, in which null removes a setting. A list of transforms, or an object of
// predicates, replaces all settings of the present ones.
func decodePatch(r *http.Request) (map[string]*string, error) {
	members, err := decodeMembers(r)
	if err != nil {
		return nil, err
	}
	patch, err := flatten(members)
	if err != nil {
		return nil, err
	}
	for key, raw := range members {
		if connectorjson.Nested(key, raw) {
			patch[key+"."] = nil
		}
	}
	return patch, nil
}

// decodePositions decodes {"offsets":[{"partition":{},"offset":{}}]}.
func decodePositions(r *http.Request) ([]connect.Position, error) {
	body, err := readBody(r)
	if err != nil {
		return nil, err
	}
	var a connect.Arena
	v, err := connectjson.Parse(&a, body)
	if err != nil {
		return nil, fmt.Errorf("parse request: %w", err)
	}
	if v.Kind() != connect.KindMap {
		return nil, fmt.Errorf("parse request: expected a JSON object")
	}
	if err := checkMembers(v, "offsets"); err != nil {
		return nil, err
	}
	list, _ := v.Get("offsets")
	return positions(list, "offsets")
}

// parsePositions parses initial_offsets, which may be missing.
func parsePositions(text json.RawMessage) ([]connect.Position, error) {
	if text == nil {
		return nil, nil
	}
	var a connect.Arena
	list, err := connectjson.Parse(&a, text)
	if err != nil {
		return nil, fmt.Errorf("parse request: %w", err)
	}
	return positions(list, "initial_offsets")
}

// positions returns the elements of a list of the form [{"partition":{},"offset":{}}].
func positions(list connect.Value, name string) ([]connect.Position, error) {
	if !list.IsNull() && list.Kind() != connect.KindArray {
		return nil, fmt.Errorf("parse request: %s must be a list", name)
	}
	var out []connect.Position
	for _, e := range list.Array() {
		if e.Kind() != connect.KindMap {
			return nil, fmt.Errorf("parse request: elements of %s must be objects", name)
		}
		if err := checkMembers(e, "partition", "offset"); err != nil { // a misspelt offset would reset the partition
			return nil, err
		}
		partition, _ := e.Get("partition")
		offset, _ := e.Get("offset")
		out = append(out, connect.Position{Partition: connect.Clone(partition), Offset: connect.Clone(offset)})
	}
	return out, nil
}

// checkMembers refuses unknown members of an object, except those that connectd adds to its answers.
func checkMembers(object connect.Value, valid ...string) error {
	for _, m := range object.Map() {
		if name := m.Key.Str(); !slices.Contains(valid, name) && !strings.HasPrefix(name, "connectd_") {
			return fmt.Errorf("parse request: unknown member %q (valid members are %s)", name, strings.Join(valid, " and "))
		}
	}
	return nil
}

// number returns a query parameter that is an integer.
func number(r *http.Request, name string, otherwise int64) (int64, error) {
	text := r.URL.Query().Get(name)
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, &problem.Error{Status: http.StatusBadRequest, Message: "Query parameter " + name + " must be an integer, not " + strconv.Quote(text)}
	}
	return n, nil
}
