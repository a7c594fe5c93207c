// SPDX-License-Identifier: Apache-2.0

package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/connectd/connectd/internal/connectorjson"
	"github.com/connectd/connectd/internal/textfile"
)

// ConnectorFile is a connector configuration read from a file.
type ConnectorFile struct {
	Path   string
	Name   string
	Config map[string]string
	// InitialState is RUNNING, PAUSED or STOPPED; "" means RUNNING.
	InitialState string
}

// ReadConnector reads a connector file: a properties file, the configuration as an object in JSON or
// YAML, or the body of a POST /connectors request. The name is taken from the body or from the key
// "name"; without either, it is that of the file without its extension.
func ReadConnector(path string) (ConnectorFile, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return ConnectorFile{}, fmt.Errorf("read connector: %w", err)
	}
	return parseConnector(path, text, strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)))
}

// ParseConnector parses the text of a connector file, which must have a name. The extension of the path decides on the
// format.
func ParseConnector(path string, text []byte) (ConnectorFile, error) {
	return parseConnector(path, text, "")
}

func parseConnector(path string, text []byte, defaultName string) (ConnectorFile, error) {
	text = textfile.Decode(text)
	c, err := ConnectorFile{Path: path}, error(nil)
	switch strings.ToLower(filepath.Ext(path)) {
	case ".json":
		err = c.fromJSON(text)
	case ".yaml", ".yml":
		if text, err = yamlAsJSON(text); err == nil {
			err = c.fromJSON(text)
		}
	default:
		c.Config, err = ParseProperties(string(text))
	}
	if err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	if c.Name == "" {
		c.Name = c.Config["name"]
	}
	if _, named := c.Config["name"]; c.Name == "" && !named && c.Config["connector.class"] != "" { // other files are no connectors
		c.Name = defaultName
	}
	if c.Name == "" {
		return c, fmt.Errorf("%s: the connector has no name: set \"name\"", path)
	}
	if n, ok := c.Config["name"]; ok && n != c.Name {
		return c, fmt.Errorf("%s: name is %q, but %q in the configuration", path, c.Name, n)
	}
	c.Config["name"] = c.Name
	return c, nil
}

func (c *ConnectorFile) fromJSON(text []byte) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return fmt.Errorf("read JSON: %w", err)
	}
	body, isRequest := members["config"]
	if !isRequest || bytes.HasPrefix(bytes.TrimSpace(body), []byte(`"`)) {
		return c.setConfig(text)
	}
	var request struct {
		Name         connectorjson.Name `json:"name"`
		Config       json.RawMessage    `json:"config"`
		InitialState string             `json:"initial_state"`
		// GET /connectors/{name} returns these as well.
		Tasks, Type json.RawMessage
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&request); err != nil {
		return fmt.Errorf("read JSON: %w", err)
	}
	c.Name, c.InitialState = string(request.Name), request.InitialState
	return c.setConfig(request.Config)
}

// setConfig accepts the same JSON as the REST API.
func (c *ConnectorFile) setConfig(text []byte) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return fmt.Errorf("read JSON: %w", err)
	}
	settings, err := connectorjson.Flatten(members)
	if err != nil {
		return fmt.Errorf("read JSON: %w", err)
	}
	c.Config = make(map[string]string, len(settings))
	for k, v := range settings {
		if v == nil {
			return fmt.Errorf("read JSON: the value of %q must be a string, a number or a boolean", k)
		}
		c.Config[k] = *v
	}
	return nil
}
