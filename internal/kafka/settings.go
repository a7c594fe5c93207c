// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/kafka/security"
)

// Settings are the settings of a Kafka client, parsed from the properties of the Java client.
// They are immutable; String omits secrets.
type Settings struct {
	Brokers                               []string
	ClientID                              string
	RequestTimeout                        time.Duration
	MetadataMaxAge                        time.Duration
	MaxRequestSize                        int
	FetchMaxBytes, MaxPartitionFetchBytes int32
	Isolation                             Isolation
	AutoOffsetReset                       OffsetReset

	codec int
	props map[string]string
}

var keys = connect.Define(append(security.Keys(),
	connect.ListKey("bootstrap.servers", "", "Brokers to bootstrap from, as host:port.").Require().Validate(connect.NonEmpty),
	connect.StringKey("client.id", "connectd", "Name of the client in the brokers' logs and quotas."),
	connect.IntKey("request.timeout.ms", 30000, "Maximum time to wait for a response.").Validate(connect.AtLeast(1)),
	connect.DurationKey("metadata.max.age.ms", 5*time.Minute, "Age at which metadata is refreshed.").Validate(connect.AtLeast(1)),
	connect.IntKey("max.request.size", 1048576, "Maximum size of a record batch in bytes.").Validate(connect.AtLeast(1024)),
	connect.StringKey("compression.type", "none", "Compression of record batches.").Validate(connect.OneOf(compression.Names...)),
	connect.IntKey("fetch.max.bytes", 16777216, "Maximum size of a fetch response in bytes.").Validate(connect.AtLeast(1)),
	connect.IntKey("max.partition.fetch.bytes", 1048576, "Maximum bytes per partition in a fetch response.").
		Validate(connect.AtLeast(1)),
	connect.StringKey("isolation.level", "read_committed", "Whether records of open and aborted transactions are read.").
		Validate(connect.OneOf("read_committed", "read_uncommitted")),
	connect.StringKey("auto.offset.reset", "earliest", "Where to start when there is no committed offset.").
		Validate(CheckOffsetReset),
)...)

// ParseSettings parses client properties. Unknown properties are ignored, as in the Java
// client.
func ParseSettings(props map[string]string) (Settings, connect.ConfigErrors) {
	c, errs := keys.Parse(props)
	s := Settings{
		Brokers: c.List("bootstrap.servers"), ClientID: c.String("client.id"), RequestTimeout: c.Millis("request.timeout.ms"),
		MetadataMaxAge: c.Millis("metadata.max.age.ms"), MaxRequestSize: c.Int("max.request.size"), FetchMaxBytes: int32(c.Int("fetch.max.bytes")),
		MaxPartitionFetchBytes: int32(c.Int("max.partition.fetch.bytes")), AutoOffsetReset: OffsetReset(c.String("auto.offset.reset")), props: maps.Clone(props),
	}
	if s.ClientID == "" {
		s.ClientID = "connectd"
	}
	if strings.EqualFold(c.String("isolation.level"), "read_uncommitted") {
		s.Isolation = ReadUncommitted
	}
	s.codec = max(0, slices.Index(compression.Names, strings.ToLower(c.String("compression.type"))))
	if len(errs) == 0 {
		var stores connect.ConfigErrors
		if _, err := s.sarama(); errors.As(err, &stores) {
			errs = stores
		} else if err != nil {
			errs = append(errs, connect.ConfigError{Key: "security.protocol", Value: c.String("security.protocol"), Rule: err.Error()})
		}
	}
	return s, errs
}

// Fingerprint is equal for settings that can share connections.
func (s Settings) Fingerprint() string {
	h := sha256.New()
	for _, k := range slices.Sorted(maps.Keys(s.props)) {
		fmt.Fprintf(h, "%q=%q\n", k, s.props[k])
	}
	return hex.EncodeToString(h.Sum(nil))
}

// String returns the brokers, without secrets.
func (s Settings) String() string { return "brokers " + strings.Join(s.Brokers, ",") }

// sarama returns the configuration for sarama.
func (s Settings) sarama() (*sarama.Config, error) {
	c, _ := keys.Parse(s.props)
	conf := sarama.NewConfig()
	conf.Version = sarama.V3_6_0_0
	conf.ClientID = s.ClientID
	conf.Net.ReadTimeout = s.RequestTimeout + 30*time.Second // long polls and joins are not timeouts
	conf.Net.WriteTimeout, conf.Net.DialTimeout = s.RequestTimeout, min(s.RequestTimeout, 10*time.Second)
	conf.Net.MaxOpenRequests = 64
	conf.Metadata.RefreshFrequency = s.MetadataMaxAge
	conf.Metadata.Full = true
	conf.Metadata.AllowAutoTopicCreation = false
	conf.Metadata.Retry.Max, conf.Metadata.Retry.Backoff = 3, 50*time.Millisecond
	conf.Admin.Timeout = s.RequestTimeout
	if err := security.Configure(conf, c); err != nil {
		return nil, err
	}
	return conf, nil
}
