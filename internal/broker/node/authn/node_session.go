// SPDX-License-Identifier: Apache-2.0

package authn

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/node/network"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
	"gregor/internal/security/sasl/initiator"
)

// Connect prepares a new connection to a listener of another node: it does the TLS handshake, and has
// this node log in before the first request, as far as the protocol needs them. It closes nc if it fails.
func (a *Authenticator) Connect(ctx context.Context, nc net.Conn, addr, protocol, listener string) (net.Conn, error) {
	if config.UsesTLS(protocol) {
		secured, err := a.secureTo(ctx, nc, addr, listener)
		if err != nil {
			return nil, err
		}
		nc = secured
	}
	if !usesSASL(protocol) {
		return nc, nil
	}
	return &nodeSession{Conn: nc, cfg: &a.cfg, mechanisms: a.mechanisms, addr: addr, listener: listener}, nil
}

// nodeSession is a connection to a listener where nodes log in.
type nodeSession struct {
	net.Conn
	cfg        *Config
	mechanisms *mechanisms
	addr       string // as it was dialed: Kerberos needs the host name
	listener   string
	again      bool // a handshake has succeeded on this connection
}

// Inner implements peer.Session.
func (s *nodeSession) Inner() net.Conn { return s.Conn }

// renewAfter is the part of a session after which a node logs in again.
const renewAfter = 0.8

// LoginError is the error of a node whose login another one refuses.
type LoginError struct {
	Node            int32
	User, Mechanism string
	Property        string // which has the name and password
	Addr            net.Addr
	Why             error
}

func (e *LoginError) Error() string {
	return fmt.Sprintf("node %d authenticates at %s as %q with %s (%s), and is refused: %v", e.Node, e.Addr, e.User, e.Mechanism, e.Property, e.Why)
}

func (e *LoginError) Unwrap() error { return e.Why }

// Login implements peer.Session.
func (s *nodeSession) Login(ctx context.Context, ask func(peer.Request) (peer.Answer, error)) (time.Time, error) {
	b := s.cfg.Live.Broker()
	mechanism, _ := b.NodeMechanism(s.listener)
	client, err := s.mechanisms.client(s.listener, mechanism)
	if errors.Is(err, network.ErrStopping) {
		return time.Time{}, err
	}

	refused := func(why error) (time.Time, error) {
		err := &LoginError{
			Node: b.NodeID, User: b.Security.SASL[s.listener].OwnName(mechanism), Mechanism: mechanism,
			Property: config.LoginProperty(s.listener, mechanism), Addr: s.RemoteAddr(), Why: why,
		}
		initiator.Refused(client)
		s.cfg.Refused(err)
		return time.Time{}, err
	}
	if err != nil {
		return refused(err)
	}

	session, message, err := client.Authenticate(ctx, s.addr)
	if ctx.Err() != nil {
		return time.Time{}, ctx.Err()
	}
	if err != nil {
		return refused(err)
	}

	begun := time.Now()
	accepted, err := s.handshake(ask, mechanism)
	if err != nil {
		return time.Time{}, err
	}
	if err := kerr.ErrorForCode(accepted.ErrorCode); err != nil {
		return refused(fmt.Errorf("%w It accepts %v", err, accepted.SupportedMechanisms))
	}

	for done := false; ; {
		token := kmsg.NewPtrSASLAuthenticateRequest()
		token.Version, token.SASLAuthBytes = 2, message
		answer, err := answerTo[*kmsg.SASLAuthenticateResponse](ask, token)
		if err != nil {
			return time.Time{}, err
		}

		if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
			if answer.ErrorMessage != nil {
				err = errors.New(*answer.ErrorMessage)
			}
			return refused(err)
		}

		message = nil
		if !done {
			if done, message, err = session.Challenge(answer.SASLAuthBytes); err != nil {
				return refused(err)
			}
		}
		switch {
		case !done || len(message) > 0: // with GSSAPI, the client has the last message
		case answer.SessionLifetimeMillis > 0:
			return begun.Add(time.Duration(float64(answer.SessionLifetimeMillis) * renewAfter * float64(time.Millisecond))), nil
		default:
			return time.Time{}, nil
		}
	}
}

// handshake proposes a mechanism. The response says whether the other node accepts it.
func (s *nodeSession) handshake(ask func(peer.Request) (peer.Answer, error), mechanism string) (*kmsg.SASLHandshakeResponse, error) {
	req := kmsg.NewPtrSASLHandshakeRequest()
	req.Version = 1
	req.Mechanism = mechanism
	resp, err := answerTo[*kmsg.SASLHandshakeResponse](ask, req)
	if err != nil {
		return nil, err
	}
	if s.again && resp.ErrorCode == kerr.IllegalSaslState.Code {
		// The last session was too short to be renewed, as at the end of a token. A new connection works.
		return nil, fmt.Errorf("re-authenticate: %w", kerr.IllegalSaslState)
	}
	s.again = true
	return resp, nil
}

func answerTo[R kmsg.Response](ask func(peer.Request) (peer.Answer, error), req kmsg.Request) (resp R, err error) {
	a, err := ask(peer.Request{Key: req.Key(), Version: req.GetVersion(), Flexible: req.IsFlexible(), Body: req.AppendTo(nil)})
	if err != nil {
		return resp, err
	}
	r := req.ResponseKind()
	r.SetVersion(req.GetVersion())
	if err := r.ReadFrom(a.Body); err != nil {
		return resp, fmt.Errorf("decode the response to %s: %w", kmsg.NameForKey(req.Key()), err)
	}
	return r.(R), nil
}
