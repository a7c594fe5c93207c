// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/examples/demo/shop"
	"github.com/connectd/connectd/internal/process"
)

const ordersTopic = "shop.public.orders"

// change is a change event of the table orders.
type change struct {
	Op    string
	After json.RawMessage
}

var operations = map[string]string{"r": "snapshot", "c": "insert", "u": "update", "d": "delete"}

// capture creates the connector and changes the table.
func (d *demo) capture(ctx context.Context) error {
	say("\n1. Capture the table orders as Avro")
	if err := d.post(ctx, "shop", "connector.class", "topic.prefix", "table.include.list", "value.converter"); err != nil {
		return err
	}
	// Changes before the end of the snapshot would be part of it.
	if _, err := d.worker.read(ctx, ordersTopic, 2); err != nil {
		return err
	}
	if err := d.sql(ctx, "INSERT INTO orders (customer, quantity) VALUES ('cid', 3)",
		"UPDATE orders SET quantity = 7 WHERE id = 1; DELETE FROM orders WHERE id = 2"); err != nil {
		return err
	}
	return d.showChanges(ctx, 0, "snapshot v1", "snapshot v1", "insert v1", "update v1", "delete v1", "tombstone")
}

// captured is the number of records after capture.
const captured = 6

// evolve adds a column.
func (d *demo) evolve(ctx context.Context) error {
	say("\n2. Add a column with a default: the Avro schema evolves")
	if err := d.sql(ctx, "ALTER TABLE orders ADD COLUMN discount int NOT NULL DEFAULT 0",
		"UPDATE orders SET discount = 10 WHERE id = 3"); err != nil {
		return err
	}
	if err := d.showChanges(ctx, captured, "update v2"); err != nil {
		return err
	}
	added, err := d.addedFields(ctx)
	if err != nil {
		return err
	}
	show("schema registry: version 2 adds %s", strings.Join(added, ", "))
	return same("fields that version 2 adds", added, []string{"discount with the default 0"})
}

// showChanges shows the records of the topic after the first skip, which must be of the kinds in
// want. It then checks that applying all changes gives the table.
func (d *demo) showChanges(ctx context.Context, skip int, want ...string) error {
	records, err := d.worker.read(ctx, ordersTopic, skip+len(want))
	if err != nil {
		return err
	}
	var kinds []string
	for i, r := range records {
		if r.Value.Text == "" {
			kinds = append(kinds, "tombstone")
			continue
		}
		var c change
		if err := json.Unmarshal([]byte(r.Value.Text), &c); err != nil {
			return err
		}
		version, err := d.worker.version(ctx, ordersTopic, r.Value.SchemaID)
		if err != nil {
			return err
		}
		kinds = append(kinds, fmt.Sprintf("%s v%d", operations[c.Op], version))
		row := string(c.After)
		records[i].Value.Text = row
		if row == "null" {
			records[i].Value.Text, row = "", r.Key.Text
		}
		if i >= skip {
			show("%s  schema v%d  %-8s  %s", ordersTopic, version, operations[c.Op], row)
		}
	}
	if err := same("changes", kinds[skip:], want); err != nil {
		return err
	}
	return d.matchesTable(ctx, ordersTopic, records, "true")
}

// matchesTable checks that the last value of each key is a row of the table that meets the
// condition, and that no such row is missing.
func (d *demo) matchesTable(ctx context.Context, topic string, records []record, condition string) error {
	last := map[string]string{}
	for _, r := range records {
		last[r.Key.Text] = r.Value.Text
	}
	maps.DeleteFunc(last, func(_, value string) bool { return value == "" })
	rows, err := d.db.Query(ctx, shop.Database, "SELECT row_to_json(orders) FROM orders WHERE "+condition)
	if err != nil {
		return err
	}
	got, err := decodeOrders(slices.Collect(maps.Values(last)))
	if err != nil {
		return err
	}
	want, err := decodeOrders(slices.Concat(rows...))
	if err != nil {
		return err
	}
	return same("rows in topic "+topic, got, want)
}

// decodeOrders returns rows in a form that can be compared. A row from before ALTER TABLE gets the
// default of the new column, as it does in the table.
func decodeOrders(rows []string) ([]string, error) {
	var all []string
	for _, text := range rows {
		row := map[string]any{"discount": 0}
		if err := json.Unmarshal([]byte(text), &row); err != nil {
			return nil, err
		}
		all = append(all, fmt.Sprint(row))
	}
	slices.Sort(all)
	return all, nil
}

// addedFields compares the first two versions of the schema in the registry.
func (d *demo) addedFields(ctx context.Context) ([]string, error) {
	var versions [2][]string
	for i := range versions {
		var envelope struct {
			Fields []struct{ Type json.RawMessage }
		}
		url := fmt.Sprintf("%s/subjects/%s-value/versions/%d/schema", d.worker.at.Registry, ordersTopic, i+1)
		if err := process.Call(ctx, "GET", url, nil, &envelope); err != nil {
			return nil, err
		}
		// The first field, before, is the union of null and the record of a row.
		var row struct {
			Fields []struct {
				Name    string
				Default json.RawMessage
			}
		}
		if len(envelope.Fields) == 0 {
			return nil, fmt.Errorf("version %d of the schema has no fields", i+1)
		}
		if err := json.Unmarshal(envelope.Fields[0].Type, &[]any{nil, &row}); err != nil {
			return nil, err
		}
		for _, field := range row.Fields {
			versions[i] = append(versions[i], fmt.Sprintf("%s with the default %s", field.Name, field.Default))
		}
	}
	return slices.DeleteFunc(versions[1], func(field string) bool { return slices.Contains(versions[0], field) }), nil
}

// reject validates the orders, and inserts an invalid one.
func (d *demo) reject(ctx context.Context) error {
	say("\n3. Send an invalid record to the error topic")
	if err := d.post(ctx, "valid-orders", "connector.class", "topics", "topic",
		"transforms", "errors.tolerance", "errors.deadletterqueue.topic.name"); err != nil {
		return err
	}
	if err := d.sql(ctx, "INSERT INTO orders (customer, quantity) VALUES ('dan', -1), ('eve', 5)"); err != nil {
		return err
	}
	// Those of capture without the tombstone, which ExtractNewRecordState drops, one of evolve, and eve's.
	valid, err := d.worker.read(ctx, "valid-orders", captured-1+2)
	if err != nil {
		return err
	}
	invalid, err := d.worker.read(ctx, "orders-errors", 1)
	if err != nil {
		return err
	}
	var c change
	if err := json.Unmarshal([]byte(invalid[0].Value.Text), &c); err != nil {
		return err
	}
	invalid[0].Value.Text = string(c.After)
	reason := invalid[0].header("__connect.errors.exception.message")
	show("valid-orders   %s", valid[len(valid)-1].Value.Text)
	show("orders-errors  %s", c.After)
	show("               reason: %s", reason)
	if !strings.Contains(reason, "rule quantity violated") {
		return fmt.Errorf("the reason %q does not name the rule", reason)
	}
	if err := d.matchesTable(ctx, "valid-orders", valid, "quantity > 0"); err != nil {
		return err
	}
	return d.matchesTable(ctx, "orders-errors", invalid, "quantity <= 0")
}
