// SPDX-License-Identifier: Apache-2.0

package security

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/xdg-go/scram"
)

// scramClient is the client side of SCRAM (RFC 5802) for one connection, in the form that sarama asks for.
type scramClient struct {
	hash         scram.HashGeneratorFcn
	client       *scram.Client
	conversation *scram.ClientConversation
}

// maxIterations limits the work that a server can request. The library only has a lower limit, which is Kafka's.
const maxIterations = 1 << 20

func newSCRAMClient(mechanism string) *scramClient {
	if mechanism == "SCRAM-SHA-512" {
		return &scramClient{hash: scram.SHA512}
	}
	return &scramClient{hash: scram.SHA256}
}

// Begin starts the authentication. Kafka does not normalize names and passwords with SASLprep.
func (s *scramClient) Begin(user, password, _ string) (err error) {
	if s.client, err = s.hash.NewClientUnprepped(user, password, ""); err == nil {
		s.conversation = s.client.NewConversation()
	}
	return err
}

// Done reports whether the server has proved that it knows the password.
func (s *scramClient) Done() bool { return s.conversation.Valid() }

// Step returns the response to a server message.
func (s *scramClient) Step(challenge string) (string, error) {
	for attribute := range strings.SplitSeq(challenge, ",") {
		if text, ok := strings.CutPrefix(attribute, "i="); ok {
			if n, _ := strconv.Atoi(text); n > maxIterations { // the library refuses what is no number
				return "", fmt.Errorf("SCRAM authentication: the server asks for %d iterations, at most %d are allowed; "+
					"create the user's credentials with fewer", n, maxIterations)
			}
		}
	}
	response, err := s.conversation.Step(challenge)
	if err != nil {
		return "", fmt.Errorf("SCRAM authentication: %w", err)
	}
	return response, nil
}
