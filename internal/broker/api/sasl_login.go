// SPDX-License-Identifier: Apache-2.0

package api

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/security/sasl"
)

// saslLogin is the state of a connection's login.
//
//	SaslHandshake -> server set -> SaslAuthenticate ... -> user set, server nil
//	      ^                                                     |
//	      +------------ before the session ends ----------------+
type saslLogin struct {
	server     sasl.Server // nil: no login is under way
	mechanism  string
	user       string // who has logged in; "": nobody yet
	previous   string // the mechanism by which
	attributes sasl.Attributes
	began      time.Time
	again      bool // this login is not the connection's first
	renewed    bool // there was one before that was not the first
	expires    bool // the session has an end
	// renews: the client has sent a version of SaslAuthenticate that tells it the session's end.
	renews bool
	// refused is a refusal that was reported and sent as a challenge; the client has yet to acknowledge it.
	refused error
}

// saslStart is what becomes of a SaslHandshake request.
type saslStart int8

const (
	saslBegins      saslStart = iota
	saslIllegal               // the client is logged in, and need not log in again
	saslInterrupts            // the client's next message was expected
	saslUnsupported           // the listener does not offer the mechanism
)

// minReauthInterval is the shortest time between two attempts to log in again.
const minReauthInterval = time.Second

// begin begins a login.
func (l *saslLogin) begin(mechanism string, enabled []string, now time.Time) saslStart {
	if l.server != nil {
		return saslInterrupts
	}
	if l.user != "" {
		if !l.expires || (l.renewed && now.Sub(l.began) < minReauthInterval) {
			return saslIllegal
		}
		l.again, l.renewed = true, true
	}
	l.mechanism, l.began = mechanism, now
	if !slices.Contains(enabled, mechanism) {
		return saslUnsupported
	}
	return saslBegins
}

// step takes a message of the client. When done, user is set.
func (l *saslLogin) step(message []byte, version int16) (answer []byte, done bool, err error) {
	if l.refused != nil {
		return nil, false, l.refused
	}
	l.renews = l.renews || version > 0
	if l.again && l.mechanism != l.previous {
		text := fmt.Sprintf("SASL mechanism '%s' requested by client is not supported for re-authentication of mechanism '%s'", l.mechanism, l.previous)
		return nil, false, &sasl.Refusal{Told: text, Cause: text}
	}
	answer, done, err = l.server.Step(message)
	if err != nil || !done {
		return answer, false, err
	}
	user := l.server.User()
	if l.again && user != l.user {
		return nil, false, &sasl.Refusal{
			Told:  fmt.Sprintf("Cannot change principals during re-authentication from User.%s: User.%s", l.user, user),
			Cause: fmt.Sprintf("user %.100q re-authenticates as %.100q", l.user, user),
		}
	}
	l.attributes = sasl.AttributesOf(l.server)
	l.user, l.previous, l.server = user, l.mechanism, nil
	return answer, true, nil
}

// lifetime returns the length of a session that begins now, 0 if it has no end: until the credential
// expires, and at most limit, unless that is 0.
func (l *saslLogin) lifetime(limit time.Duration, now time.Time) time.Duration {
	if l.attributes.Expires.IsZero() {
		return limit
	}
	left := max(l.attributes.Expires.Sub(now), time.Millisecond)
	if limit > 0 {
		return min(left, limit)
	}
	return left
}

// told returns the text for a client whose login has failed.
func (l *saslLogin) told(err error) string {
	var r *sasl.Refusal
	if errors.As(err, &r) && r.Told != "" {
		return r.Told
	}
	during := "authentication"
	if l.again {
		during = "re-authentication"
	}
	return "Authentication failed during " + during + " due to invalid credentials with SASL mechanism " + l.mechanism
}
