// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"strings"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/kafka/wire"
)

// api is a request of Kafka's protocol, in the oldest version that has what this package relies on.
type api struct {
	name         string
	key, version int16
	exact        bool // no other version is sent
}

// Records are written and read with one version each, which all releases of Kafka since 2.3 have.
var recordAPIs = []api{{"Produce", wire.KeyProduce, wire.ProduceVersion, true}, {"Fetch", wire.KeyFetch, wire.FetchVersion, true}}

// transactionAPIs are what transactions need. Before version 3 of InitProducerId, a producer cannot find out whether only its
// transaction has timed out, or another producer has taken over.
var transactionAPIs = []api{
	{"InitProducerId", 22, 3, false}, {"AddPartitionsToTxn", 24, 0, false}, {"AddOffsetsToTxn", 25, 0, false}, {"EndTxn", 26, 0, false},
	{"TxnOffsetCommit", 28, 0, false},
}

// UnsupportedError says that the brokers lack a request that a feature needs, or the version of it.
type UnsupportedError struct {
	// Feature is what does not work, such as "transactions".
	Feature string

	brokers string
	missing api
	// min and max are the versions that the brokers have; has is false if they have none.
	has      bool
	min, max int16
}

// Error names the feature, the request and its API key.
func (e *UnsupportedError) Error() string {
	text := fmt.Sprintf("the brokers at %s do not support %s: they have no %s requests (API key %d)", e.brokers, e.Feature, e.missing.name, e.missing.key)
	if e.has {
		text += fmt.Sprintf(" of version %d, only %d to %d", e.missing.version, e.min, e.max)
	}
	return text
}

// RequireTransactions returns an UnsupportedError if the brokers lack a request that transactions need.
func (c *Cluster) RequireTransactions(ctx context.Context) error {
	return c.require(ctx, "transactions", transactionAPIs)
}

// DisableTransactions makes all producers that are created from now on ignore their transactional ids: they write
// idempotently, fence nobody, and commit group offsets right away.
func (c *Cluster) DisableTransactions() { c.plain.Store(true) }

// require returns an UnsupportedError if the brokers lack one of the requests. They are asked each time, since they may have
// been upgraded.
func (c *Cluster) require(ctx context.Context, feature string, needs []api) error {
	var resp *sarama.ApiVersionsResponse
	for attempt := 0; ; attempt++ {
		var err error
		if resp, err = c.apiVersions(); err == nil {
			break
		}
		if !isRetriable(err) || !pause(ctx, attempt) {
			return fmt.Errorf("fetch the API versions of the brokers: %w", err)
		}
	}
	for _, need := range needs {
		e := &UnsupportedError{Feature: feature, brokers: strings.Join(c.settings.Brokers, ","), missing: need}
		for _, k := range resp.ApiKeys {
			if k.ApiKey == need.key {
				e.has, e.min, e.max = true, k.MinVersion, k.MaxVersion
			}
		}
		if !e.has || e.max < need.version || need.exact && e.min > need.version {
			return e
		}
	}
	return nil
}

func (c *Cluster) apiVersions() (*sarama.ApiVersionsResponse, error) {
	b, err := c.anyBroker()
	if err != nil {
		return nil, err
	}
	resp, err := b.ApiVersions(&sarama.ApiVersionsRequest{})
	if err != nil {
		_ = b.Close() // the next attempt reopens the connection
		return nil, err
	}
	return resp, kerr(sarama.KError(resp.ErrorCode))
}
