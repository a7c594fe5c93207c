// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/cli/exit"
	"github.com/connectd/connectd/internal/kafka"
)

// transactionSetting decides whether the worker accepts a cluster without transactions.
const transactionSetting = "exactly.once.source.support"

// checkTransactions returns an error if the cluster has no transactions, unless the settings allow that. The worker then
// writes without them, as Kafka Connect does.
func (d *Server) checkTransactions(ctx context.Context) error {
	if d.embedded() {
		return nil
	}
	optional := d.settings.String(transactionSetting) != "enabled"
	err := d.cluster.RequireTransactions(ctx)
	if err == nil && optional {
		// Some clusters have the requests, but refuse all transactional ids.
		_, err = d.cluster.NewProducer(ctx, kafka.ProducerOptions{TransactionalID: d.settings.String("group.id") + "-probe", TransactionTimeout: time.Minute})
	}
	var missing *kafka.UnsupportedError
	var denied *kafka.DeniedError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &missing) && !errors.As(err, &denied):
		return exit.Environmentf("%w", err)
	case !optional:
		return exit.Invalidf("bootstrap.servers: %w. Set %s=disabled to run without them: sources are at least once then, and transforms cannot keep state", err, transactionSetting)
	case d.schemas.listener != nil:
		return exit.Invalidf("%s: the embedded schema registry needs transactions, but %w. Set %s to another registry", config.RegistryListener, err, config.RegistryURL)
	}
	d.plain = true
	d.cluster.DisableTransactions()
	d.warnings.Add("transactions_unavailable", d.clusterID, "The worker writes without transactions, so records can be repeated after a failure, and transforms cannot keep state: "+err.Error(), 1)
	return nil
}

// withoutTransactionalID adds the way out to the error of a worker that may not use its transactional id.
func withoutTransactionalID(err error) error {
	var denied *kafka.DeniedError
	if errors.As(err, &denied) && denied.Resource == "transactional-id" {
		return fmt.Errorf("%w (if the cluster has no transactions, set %s=disabled)", err, transactionSetting)
	}
	return err
}
