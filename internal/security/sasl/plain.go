// SPDX-License-Identifier: Apache-2.0

package sasl

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
)

type plain struct {
	users Users
	ended bool
	user  string
}

func (p *plain) User() string { return p.user }

// Step takes the only message: [authorization id] NUL user NUL password.
func (p *plain) Step(message []byte) ([]byte, bool, error) {
	if p.ended {
		return nil, false, &Refusal{Cause: "a message after the last one of PLAIN"}
	}
	p.ended = true
	refuse := func(told, cause string) ([]byte, bool, error) {
		return nil, false, &Refusal{Told: told, Cause: cause}
	}
	same := func(told string) ([]byte, bool, error) { return refuse(told, told) }
	parts := bytes.Split(message, []byte{0})
	if len(parts) != 3 {
		return same(fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", min(len(parts), 4)))
	}
	as := string(parts[0])
	user := string(parts[1])
	password := parts[2]
	if user == "" {
		return same("Authentication failed: username not specified")
	}
	if len(password) == 0 {
		return same("Authentication failed: password not specified")
	}
	want, known := p.users.Password(user)
	// Sums have one length, so that the time tells nothing about the password's; an unknown user
	// takes as long as a known one.
	a, b := sha256.Sum256([]byte(want)), sha256.Sum256(password)
	if subtle.ConstantTimeCompare(a[:], b[:]) != 1 || !known {
		cause := "wrong password for user %s"
		if !known {
			cause = "there is no user %s"
		}
		return refuse("Authentication failed: Invalid username or password", fmt.Sprintf(cause, quote(user)))
	}
	if as != "" && as != user {
		return refuse("Authentication failed: Client requested an authorization id that is different from username",
			fmt.Sprintf("user %s asks to act as %s", quote(user), quote(as)))
	}
	p.user = user
	return nil, true, nil
}

// quote returns a name that a client has sent as it may stand in a log.
func quote(name string) string {
	const most = 100
	if len(name) > most {
		return fmt.Sprintf("%q and %d more bytes", name[:most], len(name)-most)
	}
	return fmt.Sprintf("%q", name)
}
