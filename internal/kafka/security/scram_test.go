// SPDX-License-Identifier: Apache-2.0

package security

import (
	"strings"
	"testing"
)

// scramChallenge is the server's first message in RFC 7677, without the number of iterations.
const scramChallenge = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i="

// scramOfRFC7677 returns a client that has sent the first message of the RFC's example.
func scramOfRFC7677(t *testing.T) *scramClient {
	t.Helper()
	s := newSCRAMClient("SCRAM-SHA-256")
	if err := s.Begin("user", "pencil", ""); err != nil {
		t.Fatal(err)
	}
	s.client.WithNonceGenerator(func() string { return "rOprNGfwEbeRWgbNEkqO" })
	if first, err := s.Step(""); err != nil || first != "n,,n=user,r=rOprNGfwEbeRWgbNEkqO" {
		t.Fatalf("%q, %v", first, err)
	}
	return s
}

func TestScramVectorOfRFC7677(t *testing.T) {
	for signature, valid := range map[string]bool{"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=": true, "v=Zm9yZ2Vk": false} {
		s := scramOfRFC7677(t)
		proof, err := s.Step(scramChallenge + "4096")
		if want := "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="; err != nil || proof != want {
			t.Fatalf("%q, %v", proof, err)
		}
		if _, err := s.Step(signature); (err == nil) != valid || s.Done() != valid {
			t.Errorf("the server's proof %s: done %t, error %v", signature, s.Done(), err)
		}
	}
}

func TestScramLimitsIterations(t *testing.T) {
	for iterations, want := range map[string]string{"1048577": "at most 1048576", "+1048577": "at most 1048576", "4095": "too few", "x": "invalid syntax"} {
		if _, err := scramOfRFC7677(t).Step(scramChallenge + iterations); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s iterations: %v, want %s", iterations, err, want)
		}
	}
}
