// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"fmt"

	"go.yaml.in/yaml/v3"
)

// yamlAsJSON converts a connector in YAML. Values stay as they are written, since settings are strings: 010 and
// 2026-12-01 are neither a number nor a time.
func yamlAsJSON(text []byte) ([]byte, error) {
	var document yaml.Node
	if err := unmarshalYAML(text, &document); err != nil {
		return nil, err
	}
	if len(document.Content) == 0 || document.Content[0].Kind != yaml.MappingNode {
		return nil, fmt.Errorf("read YAML: the connector must be an object")
	}
	out, err := appendNode(nil, document.Content[0])
	if err != nil {
		return nil, fmt.Errorf("read YAML: %w", err)
	}
	return out, nil
}

// appendNode appends a value as JSON. Members keep their order, which matters for transforms.
func appendNode(out []byte, n *yaml.Node) ([]byte, error) {
	brackets := "[]"
	switch n.Kind {
	case yaml.ScalarNode:
		if n.Tag == "!!null" {
			return append(out, "null"...), nil
		}
		text, err := json.Marshal(n.Value)
		return append(out, text...), err
	case yaml.AliasNode:
		return nil, fmt.Errorf("line %d: aliases are not supported", n.Line)
	case yaml.MappingNode:
		brackets = "{}"
	}
	out = append(out, brackets[0])
	names := map[string]bool{}
	for i, item := range n.Content {
		isName := n.Kind == yaml.MappingNode && i%2 == 0
		if isName && names[item.Value] {
			return nil, fmt.Errorf("line %d: %s is set twice", item.Line, item.Value)
		}
		switch {
		case isName && i > 0, n.Kind == yaml.SequenceNode && i > 0:
			out = append(out, ',')
		case !isName && n.Kind == yaml.MappingNode:
			out = append(out, ':')
		}
		if isName {
			names[item.Value] = true
			item = &yaml.Node{Kind: yaml.ScalarNode, Value: item.Value}
		}
		var err error
		if out, err = appendNode(out, item); err != nil {
			return nil, err
		}
	}
	return append(out, brackets[1]), nil
}
