// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/examples/demo/shop"
)

const (
	createCartEvents = `CREATE TABLE cart_events
		(user_id text NOT NULL, type text NOT NULL, order_id int NOT NULL, id serial PRIMARY KEY)`
	// A batch is a transaction in which each of the users orders, and pays the order of two batches before.
	users       = 10
	batchEvents = 2 * users
	// batches is their number in each phase: before the kill, right before it, and after it.
	batches = 15
)

// join joins orders and payments into carts, and kills the worker while it has events to process.
func (d *demo) join(ctx context.Context) error {
	say("\n4. Join orders and payments into carts, and survive kill -9")
	if err := d.post(ctx, "carts", "connector.class", "topics", "topic", "transforms"); err != nil {
		return err
	}
	if err := d.sql(ctx, "INSERT INTO cart_events VALUES ('ann', 'order', 1), ('ann', 'order', 2)"); err != nil {
		return err
	}
	if err := d.insertBatches(ctx, 0); err != nil {
		return err
	}
	carts, err := d.checkedCarts(ctx)
	if err != nil {
		return err
	}
	show("carts  %s", carts[1])
	if err := d.crash(ctx); err != nil {
		return err
	}
	if err := d.sql(ctx, "INSERT INTO cart_events VALUES ('ann', 'payment', 1)"); err != nil {
		return err
	}
	// Since this event is the last, a duplicate of any other would come before its cart.
	if carts, err = d.checkedCarts(ctx); err != nil {
		return err
	}
	show("carts  %s", carts[len(carts)-1])
	show("All %d events in the table gave the expected cart: none lost, none twice.", len(carts))
	return nil
}

func (d *demo) crash(ctx context.Context) error {
	show("kill -9 the worker amid %d events of other users, and start it again", 3*batches*batchEvents)
	if err := d.insertBatches(ctx, 1); err != nil {
		return err
	}
	// Kill waits for the exit. Until then the process holds the lock of its data directory.
	if err := d.worker.process.Kill(); err != nil {
		return err
	}
	if err := d.insertBatches(ctx, 2); err != nil {
		return err
	}
	return d.worker.start(ctx)
}

// insertBatches inserts the batches of a phase. The first two have payments without an order.
func (d *demo) insertBatches(ctx context.Context, phase int) error {
	for batch := phase * batches; batch < (phase+1)*batches; batch++ {
		var values []string
		for user := range users {
			order := 100 + batch*users + user
			values = append(values, fmt.Sprintf("('user-%[1]d', 'order', %[2]d), ('user-%[1]d', 'payment', %[3]d)", user, order, order-2*users))
		}
		if err := d.exec(ctx, "INSERT INTO cart_events VALUES "+strings.Join(values, ", ")); err != nil {
			return err
		}
	}
	return nil
}

// checkedCarts waits for the cart of each event in the table, and compares them with the expected ones.
func (d *demo) checkedCarts(ctx context.Context) ([]string, error) {
	events, err := d.db.Query(ctx, shop.Database, "SELECT user_id, type, order_id FROM cart_events ORDER BY id")
	if err != nil {
		return nil, err
	}
	records, err := d.worker.read(ctx, "carts", len(events))
	if err != nil {
		return nil, err
	}
	var carts []string
	for _, r := range records {
		carts = append(carts, r.Value.Text)
	}
	return carts, same("carts", carts, expectedCarts(events))
}

// expectedCarts computes the cart after each event, without connectd.
func expectedCarts(events [][]string) []string {
	paid, unpaid := map[string][]string{}, map[string][]string{}
	var carts []string
	for _, event := range events {
		user, kind, order := event[0], event[1], event[2]
		if kind == "order" {
			unpaid[user] = append(unpaid[user], order)
		} else if i := slices.Index(unpaid[user], order); i >= 0 {
			unpaid[user], paid[user] = slices.Delete(unpaid[user], i, i+1), append(paid[user], order)
		}
		carts = append(carts, fmt.Sprintf(`{"user_id":%q,"paid_order_ids":[%s],"unpaid_order_ids":[%s]}`,
			user, strings.Join(paid[user], ","), strings.Join(unpaid[user], ",")))
	}
	return carts
}
