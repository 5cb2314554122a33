// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/sasl"
)

// SASL serves SaslHandshake and SaslAuthenticate, by which clients log in (KIP-43, KIP-152), and log
// in again before their session ends (KIP-368). Source: SaslServerAuthenticator.java.
//
// Concurrency: the requests of one connection come one at a time, on its reader goroutine.
type SASL struct {
	// Mechanisms returns the mechanisms that a listener offers, nil if its clients do not log in.
	Mechanisms func(listener string) []string
	// Begin begins a login by one of those. It may wait for the credentials to be known; ctx ends with
	// the connection.
	Begin func(ctx context.Context, listener, mechanism string) (sasl.Server, error)
	// MaxSession is how long a login is valid; 0: until the connection ends.
	MaxSession func(listener, mechanism string) time.Duration
	// FailureDelay is the time before a failed login is answered and its connection closed, which
	// slows down those who try passwords.
	FailureDelay func() time.Duration
	// Principal may replace the principal of a login, or refuse it; may be nil.
	Principal func(conn *wire.Conn, mechanism, builtin string) (string, error)
	// Done is called after each login. It must not block; nil: nobody asks.
	Done func(l Login)

	logins sync.Map // *wire.Conn to *saslLogin; an entry is removed when the connection ends
}

// Login is the result of a login, for metrics and the log.
type Login struct {
	Conn      *wire.Conn
	Mechanism string
	User      string // "" if it failed
	Again     bool   // the client had logged in before on this connection
	// Renews: the client can log in again on the same connection.
	Renews bool
	Took   time.Duration
	// Err is why the login failed; nil: it did not. It contains no secret, and names of users only
	// as quoted text.
	Err error
}

// Routes returns the routes of SaslHandshake and SaslAuthenticate.
func (s *SASL) Routes() []Route {
	return []Route{On(kmsg.SASLHandshake, 0, 1, s.handshake), On(kmsg.SASLAuthenticate, 0, 2, s.authenticate)}
}

// login returns the state of a connection's login.
func (s *SASL) login(ctx context.Context, c *wire.Conn) *saslLogin {
	if l, ok := s.logins.Load(c); ok {
		return l.(*saslLogin)
	}
	l := &saslLogin{}
	s.logins.Store(c, l)
	context.AfterFunc(ctx, func() { s.logins.Delete(c) })
	return l
}

func (s *SASL) handshake(ctx context.Context, c *Call, req *kmsg.SASLHandshakeRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.SASLHandshakeResponse)
	enabled := s.Mechanisms(c.Listener())
	if enabled == nil {
		resp.ErrorCode = kerr.IllegalSaslState.Code
		return resp, nil
	}
	l := s.login(ctx, c.Conn)
	switch l.begin(req.Mechanism, enabled, c.Received) {
	case saslIllegal:
		resp.ErrorCode = kerr.IllegalSaslState.Code
		return resp, nil
	case saslInterrupts:
		resp.ErrorCode = kerr.IllegalSaslState.Code
		return resp, s.failed(ctx, c, l, &sasl.Refusal{Cause: "a SaslHandshake request came in place of the client's next message"})
	case saslUnsupported:
		resp.ErrorCode, resp.SupportedMechanisms = kerr.UnsupportedSaslMechanism.Code, enabled
		return resp, s.failed(ctx, c, l, &sasl.Refusal{Cause: fmt.Sprintf("mechanism %.40q is not enabled; %v are", req.Mechanism, enabled)})
	}
	var err error
	if l.server, err = s.Begin(ctx, c.Listener(), l.mechanism); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrClose, err)
	}
	resp.SupportedMechanisms = enabled
	if req.Version == 0 {
		conn, listener := c.Conn, c.Listener()
		conn.ReadTokens(func(token []byte) ([]byte, bool, error) {
			answer, done, _, err := s.step(ctx, conn, listener, l, token, 0)
			if err != nil {
				s.report(ctx, conn, l, err)
				return nil, false, err
			}
			if done && l.mechanism == sasl.GSSAPI {
				return nil, true, nil // its last message has no answer, not even an empty one
			}
			return append([]byte{}, answer...), done, nil
		})
	}
	return resp, nil
}

func (s *SASL) authenticate(ctx context.Context, c *Call, req *kmsg.SASLAuthenticateRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
	if c.Conn == nil || s.Mechanisms(c.Listener()) == nil {
		return saslIllegalState(resp), nil
	}
	l := s.login(ctx, c.Conn)
	if l.server == nil {
		if l.user == "" {
			return nil, fmt.Errorf("%w: SaslAuthenticate before SaslHandshake", ErrClose)
		}
		return saslIllegalState(resp), nil
	}
	answer, _, session, err := s.step(ctx, c.Conn, c.Listener(), l, req.SASLAuthBytes, req.Version)
	if err != nil {
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		text := l.told(err)
		resp.ErrorMessage = &text
		return resp, s.failed(ctx, c, l, err)
	}
	resp.SASLAuthBytes = append([]byte{}, answer...)
	resp.SessionLifetimeMillis = session.Milliseconds()
	return resp, nil
}

func saslIllegalState(resp *kmsg.SASLAuthenticateResponse) kmsg.Response {
	text := "SaslAuthenticate request received after successful authentication"
	resp.ErrorCode, resp.ErrorMessage = kerr.IllegalSaslState.Code, &text
	return resp
}

// step takes a message of the client. When the login is complete, the connection gets its new
// identity, and session is the time until the client must log in again, 0: never.
func (s *SASL) step(
	ctx context.Context, conn *wire.Conn, listener string, l *saslLogin, message []byte, version int16,
) (answer []byte, done bool, session time.Duration, err error) {
	answer, done, err = l.step(message, version)
	if r, ok := errors.AsType[*sasl.Refusal](err); ok && r.Challenge && l.refused == nil {
		s.report(ctx, conn, l, err) // now, because many clients leave without acknowledging it
		l.refused = err
		return []byte(r.Told), false, 0, nil
	}
	if err != nil || !done {
		return answer, false, 0, err
	}
	now := time.Now()
	var until time.Time
	session = l.lifetime(s.MaxSession(listener, l.mechanism), now)
	if session > 0 {
		until = now.Add(session)
	}
	l.expires = session > 0
	i := *conn.Identity()
	i.Principal, i.TokenAuthenticated, i.Groups = "User:"+l.user, l.attributes.DelegationToken, l.attributes.Groups
	if i.Principal, err = s.principal(conn, l, i.Principal); err != nil {
		return nil, false, 0, err
	}
	conn.Authenticated(i, until)
	if s.Done != nil {
		s.Done(Login{Conn: conn, Mechanism: l.mechanism, User: l.user, Again: l.again, Renews: l.renews, Took: now.Sub(l.began)})
	}
	return answer, true, session, nil
}

// failed ends a login that was refused: the response is written after the delay, and then the
// connection is closed.
func (s *SASL) failed(ctx context.Context, c *Call, l *saslLogin, err error) error {
	l.server = nil
	s.report(ctx, c.Conn, l, err)
	return &CloseAfter{Why: "the login failed"}
}

// report counts, logs and delays a refusal, once for a login.
func (s *SASL) report(ctx context.Context, conn *wire.Conn, l *saslLogin, err error) {
	if l.refused != nil {
		return
	}
	if s.Done != nil {
		s.Done(Login{Conn: conn, Mechanism: l.mechanism, Again: l.again, Renews: l.renews, Took: time.Since(l.began), Err: err})
	}
	_ = wait.Sleep(ctx, s.FailureDelay()) // The login has failed, however the delay ends.
}
