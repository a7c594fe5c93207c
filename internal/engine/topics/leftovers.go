// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/connectd/connectd/internal/kafka"
)

// leftoverPrefix starts the keys of leftovers. Kafka Connect skips records with keys that it does not know.
const leftoverPrefix = "connectd-leftover-"

// Leftover is a resource in an external system that a connector no longer uses. It is in the config topic since it has the
// configuration that reaches the resource, with its secrets.
type Leftover struct {
	Connector string `json:"connector"`
	// Resource is a digest of kind, system and name. These may come from placeholders, whose values are never stored.
	Resource string `json:"resource"`
	// Description has texts about the resource without secrets.
	Description ResourceTexts     `json:"description"`
	Config      map[string]string `json:"properties"`
	// Offsets means that the stored offsets of the connector's name belong to Config.
	Offsets bool `json:"offsets"`
	// Since is when it was left, in milliseconds since the epoch.
	Since int64 `json:"since"`
	// Order is the position among the resources of Config.
	Order int `json:"order"`
	// Version is the offset of the record.
	Version int64 `json:"-"`
}

// ResourceTexts describe a resource to people; see connect.Resource.
type ResourceTexts struct {
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	System  string `json:"system"`
	Cost    string `json:"cost"`
	Command string `json:"command"`
}

// ID identifies a leftover.
func (l Leftover) ID() string { return l.Resource + "-" + l.Connector }

func leftoverRecords(all []Leftover) ([]kafka.Record, error) {
	var rs []kafka.Record
	for _, l := range all {
		value, err := marshal(l)
		if err != nil {
			return nil, err
		}
		rs = append(rs, kafka.Record{Key: []byte(leftoverPrefix + l.ID()), Value: value})
	}
	return rs, nil
}

// putLeaving writes records and leftovers in one transaction.
func (c *Config) putLeaving(ctx context.Context, left []Leftover, rs ...kafka.Record) error {
	first, err := leftoverRecords(left)
	if err != nil {
		return err
	}
	return c.put(ctx, append(first, rs...)...)
}

// Leftovers returns all leftovers, by connector, age and order.
func (c *Config) Leftovers() []Leftover {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.SortedFunc(maps.Values(c.leftovers), func(a, b Leftover) int {
		return cmp.Or(cmp.Compare(a.Connector, b.Connector), cmp.Compare(a.Since, b.Since), cmp.Compare(a.Order, b.Order))
	})
}

// ForgetLeftover writes the tombstone of a leftover.
func (c *Config) ForgetLeftover(ctx context.Context, l Leftover) error {
	return c.put(ctx, kafka.Record{Key: []byte(leftoverPrefix + l.ID())})
}

// applyLeftover returns the connector that the record is about.
func (c *Config) applyLeftover(id string, value []byte, offset int64) (connector string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if value == nil {
		connector = c.leftovers[id].Connector
		delete(c.leftovers, id)
		return connector, nil
	}
	l := Leftover{Version: offset}
	if err := json.Unmarshal(value, &l); err != nil {
		return "", err
	}
	if l.ID() != id {
		return "", errors.New("key and value are about different resources")
	}
	c.leftovers[id] = l
	return l.Connector, nil
}
