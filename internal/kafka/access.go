// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/kafka/security"
)

// DeniedError says that the client lacks a right on the cluster. Its text has the command that grants it.
type DeniedError struct {
	// Principal is the user as the brokers see it, such as User:alice.
	Principal string
	// Operation is the missing one, such as Write. Resource is topic, group, transactional-id or cluster, and Name is empty
	// for the latter.
	Operation, Resource, Name string

	brokers string
	secured bool
	err     error
}

// Error names the missing right, and the command that grants it.
func (e *DeniedError) Error() string {
	return fmt.Sprintf("%s is not authorized to %s %s. Grant it with: %s", e.Principal, e.Operation, strings.TrimSpace(e.Resource+" "+e.Name), e.Command())
}

// Unwrap returns the error of the broker.
func (e *DeniedError) Unwrap() error { return e.err }

// Command returns the command that grants the right.
func (e *DeniedError) Command() string {
	args := []string{"kafka-acls.sh", "--bootstrap-server", e.brokers}
	if e.secured {
		args = append(args, "--command-config", "admin.properties")
	}
	args = append(args, "--add", "--allow-principal", quoteArg(e.Principal), "--operation", e.Operation, "--"+e.Resource)
	if e.Resource != resourceCluster {
		args = append(args, quoteArg(e.Name))
	}
	return strings.Join(args, " ")
}

var plainArg = regexp.MustCompile(`^[\w.,:=@/+-]+$`)

// quoteArg quotes an argument for a shell if it needs that.
func quoteArg(s string) string {
	if plainArg.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// right is an operation on a resource. Read, Write, Delete and Alter include Describe.
type right struct{ operation, resource, name string }

const (
	resourceTopic         = "topic"
	resourceGroup         = "group"
	resourceTransactional = "transactional-id"
	resourceCluster       = "cluster"
)

// deniedCodes are the error codes for a missing right, by resource.
var deniedCodes = map[string]sarama.KError{
	resourceTopic: sarama.ErrTopicAuthorizationFailed, resourceGroup: sarama.ErrGroupAuthorizationFailed,
	resourceTransactional: sarama.ErrTransactionalIDAuthorizationFailed, resourceCluster: sarama.ErrClusterAuthorizationFailed,
}

func onTopic(operation, name string) right { return right{operation, resourceTopic, name} }
func onGroup(operation, name string) right { return right{operation, resourceGroup, name} }
func onTransactionalID(id string) right    { return right{"Write", resourceTransactional, id} }

// idempotentWrite is the right to write without transactions. Brokers since Kafka 2.8 also accept Write on any topic.
var idempotentWrite = right{"IdempotentWrite", resourceCluster, ""}

// denied converts an error for a missing right to a DeniedError, and returns all others. rights are those that the request
// needs, at most one for each type of resource. The name of a topic may be empty if err is a TopicError.
func (c *Cluster) denied(err error, rights ...right) error {
	var done *DeniedError
	if err == nil || errors.As(err, &done) {
		return err
	}
	for _, r := range rights {
		if !errors.Is(err, deniedCodes[r.resource]) {
			continue
		}
		var of *TopicError
		if r.resource == resourceTopic && errors.As(err, &of) {
			r.name = of.Topic
		}
		return &DeniedError{
			Principal: "User:" + security.User(c.conf), Operation: r.operation, Resource: r.resource, Name: r.name,
			brokers: strings.Join(c.settings.Brokers, ","), secured: !strings.EqualFold(cmp.Or(c.settings.props["security.protocol"], "PLAINTEXT"), "PLAINTEXT"), err: err,
		}
	}
	return err
}
