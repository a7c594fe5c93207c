// SPDX-License-Identifier: Apache-2.0

package sasl

import (
	"crypto/rand"
	"errors"

	"github.com/xdg-go/scram"
)

// iterations is the default of Kafka.
const iterations = 4096

// scramExchange is the server side of one exchange.
type scramExchange struct{ conversation *scram.ServerConversation }

func (u *Users) beginSCRAM(mechanism string, hash scram.HashGeneratorFcn) Exchange {
	server, _ := hash.NewServer(func(user string) (scram.StoredCredentials, error) { // it never fails
		return u.verifier(mechanism, user, hash)
	})
	return scramExchange{server.NewConversation()}
}

// User implements Exchange.
func (s scramExchange) User() string { return s.conversation.Username() }

// Step implements Exchange. The errors of the library are replaced, because they quote the client's message. It leaves
// the authorization id to its caller: as in Kafka, a user cannot act as another.
func (s scramExchange) Step(message []byte) ([]byte, bool, error) {
	answer, err := s.conversation.Step(string(message))
	id := s.conversation.AuthzID()
	switch {
	case errors.Is(err, ErrCredentials) || answer == scram.ErrInvalidProof || id != "" && id != s.User():
		return nil, false, ErrCredentials
	case err != nil:
		return nil, false, errMessage
	}
	return []byte(answer), s.conversation.Valid(), nil
}

// verifier returns what SCRAM needs to check the password of a user and to prove that the server knows it.
func (u *Users) verifier(mechanism, user string, hash scram.HashGeneratorFcn) (scram.StoredCredentials, error) {
	password, known := u.passwords[user]
	if !known {
		return scram.StoredCredentials{}, ErrCredentials
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	key := verifierKey{mechanism, user}
	if v, ok := u.verifiers[key]; ok {
		return v, nil
	}
	client, _ := hash.NewClientUnprepped(user, password, "") // only SASLprep fails, which Kafka's clients do not apply
	v, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: rand.Text(), Iters: iterations})
	if err == nil {
		u.verifiers[key] = v
	}
	return v, err
}
