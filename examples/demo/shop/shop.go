// SPDX-License-Identifier: Apache-2.0

// Package shop starts the scratch PostgreSQL database of the demo, the README and the guides.
package shop

import (
	"context"
	"errors"

	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// Database is the name of the database that has the table orders.
const Database = "shop"

const orders = `CREATE TABLE orders (id serial PRIMARY KEY, customer text NOT NULL, quantity int NOT NULL);
	INSERT INTO orders (customer, quantity) VALUES ('ann', 1), ('bob', 2)`

// Start starts a server on a port of 127.0.0.1, or on a free one if port is 0, and creates the
// table orders with two rows. Closing the server removes its data.
func Start(ctx context.Context, port int) (*pgtest.Server, error) {
	// Unlike the server of a test, this one may run for days.
	settings := map[string]string{"autovacuum": "on", "max_wal_size": "128MB"}
	srv, err := pgtest.Start(ctx, "", pgtest.Options{Port: port, Settings: settings})
	if err != nil {
		return nil, err
	}
	if err = srv.Exec(ctx, "postgres", "CREATE DATABASE "+Database); err == nil {
		err = srv.Exec(ctx, Database, orders)
	}
	if err != nil {
		return nil, errors.Join(err, srv.Close())
	}
	return srv, nil
}
