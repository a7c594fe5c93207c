// SPDX-License-Identifier: Apache-2.0

// Package sasl authenticates the clients of the embedded broker: the server side of PLAIN (RFC 4616) and SCRAM
// (RFC 5802), in the form that Kafka's clients use.
package sasl

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"sync"

	"github.com/xdg-go/scram"
)

// Mechanisms are the supported mechanisms.
func Mechanisms() []string { return []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} }

// ErrCredentials says that the user does not exist or that the password is wrong.
var ErrCredentials = errors.New("invalid username or password")

// errMessage says that a client does not follow the protocol of the mechanism.
var errMessage = errors.New("malformed SASL message")

// Users are the passwords of users. They may be used concurrently.
type Users struct {
	passwords map[string]string

	mu sync.Mutex
	// verifiers are computed when a user needs them first, which takes milliseconds.
	verifiers map[verifierKey]scram.StoredCredentials
}

type verifierKey struct{ mechanism, user string }

// NewUsers returns users by name.
func NewUsers(passwords map[string]string) *Users {
	return &Users{passwords: passwords, verifiers: map[verifierKey]scram.StoredCredentials{}}
}

// Exchange is the authentication of one client.
type Exchange interface {
	// Step handles a message of the client. Any error ends the exchange. Once done, user is the name of the client.
	Step(message []byte) (answer []byte, done bool, err error)
	User() string
}

// Begin starts an exchange. It returns nil if the mechanism is not supported.
func (u *Users) Begin(mechanism string) Exchange {
	switch mechanism {
	case "PLAIN":
		return &plain{users: u}
	case "SCRAM-SHA-256":
		return u.beginSCRAM(mechanism, scram.SHA256)
	case "SCRAM-SHA-512":
		return u.beginSCRAM(mechanism, scram.SHA512)
	}
	return nil
}

type plain struct {
	users *Users
	user  string
}

// User implements Exchange.
func (p *plain) User() string { return p.user }

// Step implements Exchange. The only message is: authorization id, user and password, separated by zero bytes.
func (p *plain) Step(message []byte) ([]byte, bool, error) {
	parts := bytes.Split(message, []byte{0})
	if len(parts) != 3 {
		return nil, false, errMessage
	}
	id, user := string(parts[0]), string(parts[1])
	p.user = user
	want, known := p.users.passwords[user]
	a, b := sha256.Sum256(parts[2]), sha256.Sum256([]byte(want))
	if subtle.ConstantTimeCompare(a[:], b[:]) != 1 || !known || want == "" || id != "" && id != user {
		return nil, false, ErrCredentials
	}
	return nil, true, nil
}
