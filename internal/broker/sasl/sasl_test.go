// SPDX-License-Identifier: Apache-2.0

package sasl

import (
	"errors"
	"testing"

	"github.com/xdg-go/scram"

	"github.com/connectd/connectd/internal/testkit"
)

func TestPlain(t *testing.T) {
	users := NewUsers(map[string]string{"alice": "secret", "empty": ""})
	for message, valid := range map[string]bool{
		"\x00alice\x00secret": true, "alice\x00alice\x00secret": true, "bob\x00alice\x00secret": false, "\x00alice\x00Secret": false,
		"\x00bob\x00": false, "\x00empty\x00": false, "alice\x00secret": false, "": false,
	} {
		if _, done, err := users.Begin("PLAIN").Step([]byte(message)); done != valid || (err == nil) != valid {
			t.Errorf("%q: done %t, error %v", message, done, err)
		}
	}
	if users.Begin("GSSAPI") != nil {
		t.Error("an unsupported mechanism begins an exchange")
	}
}

func TestSCRAM(t *testing.T) {
	users := NewUsers(map[string]string{"alice": "a\u00a0b"})
	for _, c := range []struct {
		id, user, password string
		want               error
	}{
		{"", "alice", "a\u00a0b", nil},
		{"alice", "alice", "a\u00a0b", nil},
		{"bob", "alice", "a\u00a0b", ErrCredentials},
		{"", "alice", "a b", ErrCredentials}, // what SASLprep makes of the password
		{"", "bob", "", ErrCredentials},
	} {
		client, err := scram.SHA256.NewClientUnprepped(c.user, c.password, c.id)
		testkit.Must(t, err)
		conversation, server := client.NewConversation(), users.Begin("SCRAM-SHA-256")
		var answer []byte
		for done := false; !done && err == nil; {
			message, clientErr := conversation.Step(string(answer))
			testkit.Must(t, clientErr)
			answer, done, err = server.Step([]byte(message))
		}
		if !errors.Is(err, c.want) || server.User() != c.user {
			t.Errorf("%+v: user %q, error %v", c, server.User(), err)
		}
	}
	if _, _, err := users.Begin("SCRAM-SHA-256").Step([]byte("n,,x=alice,r=x")); !errors.Is(err, errMessage) {
		t.Errorf("a message without a user: %v", err)
	}
}

// FuzzExchange checks that no pair of messages without the password is accepted.
func FuzzExchange(f *testing.F) {
	f.Add("n,,n=alice,r=x", "c=biws,r=x,p=")
	f.Add("y,a=alice,n=alice,r=", ",p=AAAA")
	f.Add("n,,n=alice", "c=biws")
	f.Add("", "")
	users := NewUsers(map[string]string{"alice": "a long password"})
	f.Fuzz(func(t *testing.T, first, second string) {
		defer testkit.Bounded(t, testkit.Large)()
		for _, mechanism := range Mechanisms() {
			e := users.Begin(mechanism)
			if _, done, err := e.Step([]byte(first)); done || err != nil {
				if done {
					t.Fatalf("%s accepts %q", mechanism, first)
				}
				continue
			}
			if _, done, _ := e.Step([]byte(second)); done {
				t.Fatalf("%s accepts %q and %q", mechanism, first, second)
			}
		}
	})
}
