// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"net"
	"slices"
	"time"

	"gregor/internal/broker/access/custom"
	"gregor/internal/config"
	"gregor/internal/security/acl"
	"gregor/internal/security/sasl"
)

// httpListener stands for the services' listeners in the audit log and for a principal builder.
const httpListener = "HTTP"

// ClientListeners returns the listeners that are meant for clients: the inter-broker listener only if
// there is no other.
func (s *Services) ClientListeners() []config.Listener {
	b := s.n.live.Broker()
	all := slices.DeleteFunc(slices.Clone(b.Listeners), func(l config.Listener) bool { return l.Controller })
	if len(all) == 1 {
		return all
	}
	return slices.DeleteFunc(all, func(l config.Listener) bool { return l.Name == b.InterBrokerListener })
}

// offered yields each client listener with each of the mechanisms that it offers.
func (s *Services) offered(mechanisms ...string) iter.Seq2[string, string] {
	return func(yield func(listener, mechanism string) bool) {
		for _, l := range s.ClientListeners() {
			for _, m := range s.n.live.Broker().Security.SASL[l.Name].Mechanisms {
				if usesSASL(l.Protocol) && slices.Contains(mechanisms, m) && !yield(l.Name, m) {
					return
				}
			}
		}
	}
}

// CheckPassword checks a password as the client listeners would, by PLAIN or SCRAM.
func (s *Services) CheckPassword(user, password, host string) (acl.Client, error) {
	for listener, mechanism := range s.offered(sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512) {
		if (users{s.n, listener}).hasPassword(mechanism, user, password) {
			return s.accept(custom.Connection{Principal: "User:" + user, Host: host, Listener: listener, Mechanism: mechanism})
		}
	}
	return acl.Client{}, s.refuse(host, "Basic", fmt.Errorf("wrong password, or no user %.100q", user))
}

// hasPassword takes as long for an unknown user as for a known one.
func (u users) hasPassword(mechanism, user, password string) bool {
	if mechanism == sasl.Plain {
		_, done, err := sasl.New(mechanism, u).Step([]byte("\x00" + user + "\x00" + password))
		return done && err == nil
	}
	want, known := u.Scram(user, mechanism)
	got, err := sasl.Derive(mechanism, password, want.Salt, want.Iterations)
	return err == nil && hmac.Equal(got.StoredKey, want.StoredKey) && known
}

// CheckToken checks a token as the client listeners would, by OAUTHBEARER, and returns when it expires.
func (s *Services) CheckToken(ctx context.Context, token, host string) (acl.Client, time.Time, error) {
	cause := errors.New("no listener offers OAUTHBEARER")
	for listener, mechanism := range s.offered(sasl.OAuthBearer) {
		v, err := s.n.mechanisms.validator(listener)
		if err != nil {
			cause = err
			continue
		}
		user, attributes, err := v.Validate(ctx, token)
		if err != nil {
			cause = err
			continue
		}
		who, err := s.accept(custom.Connection{Principal: "User:" + user, Host: host, Listener: listener, Mechanism: mechanism})
		who.Groups = attributes.Groups
		return who, attributes.Expires, err
	}
	return acl.Client{}, time.Time{}, s.refuse(host, "Bearer", cause)
}

// CheckCertificate returns the client of a verified certificate, whose subject was mapped to user.
func (s *Services) CheckCertificate(state *tls.ConnectionState, user, host string) (acl.Client, error) {
	return s.accept(custom.Connection{Principal: "User:" + user, Host: host, Listener: httpListener, TLS: state})
}

func (s *Services) accept(c custom.Connection) (acl.Client, error) {
	if s.n.custom.PrincipalBuilder == nil {
		return acl.Client{Principal: c.Principal, Host: c.Host}, nil
	}
	principal, err := s.n.custom.principal(c)
	if err != nil {
		return acl.Client{}, s.refuse(c.Host, c.Mechanism, err)
	}
	return acl.Client{Principal: principal, Host: c.Host}, nil
}

func (s *Services) refuse(host, mechanism string, cause error) error {
	s.n.auditLogin(&net.TCPAddr{IP: net.ParseIP(host)}, httpListener, mechanism, cause)
	s.n.logs.Logger(logWire).Info("a login failed", "listener", httpListener, "remote", host, "mechanism", mechanism, "reason", cause)
	return cause
}

// CredentialStamp returns a text that is the same on all nodes and changes with a user's password; "" if
// there is no such user. It may be shown to that user only.
func (s *Services) CredentialStamp(user string) string {
	var secrets []byte
	for listener, mechanism := range s.offered(sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512) {
		u := users{s.n, listener}
		if mechanism == sasl.Plain {
			password, _ := u.Password(user)
			secrets = append(secrets, password...)
		} else if c, ok := u.Scram(user, mechanism); ok {
			secrets = append(secrets, c.StoredKey...)
		}
	}
	if len(secrets) == 0 {
		return ""
	}
	sum := sha256.Sum256(append(secrets, s.ClusterID()+user...))
	return hex.EncodeToString(sum[:4])
}
