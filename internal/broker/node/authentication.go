// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"strings"
	"time"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/security/sasl"
)

// authentication answers the logins of clients and other nodes. The passwords of PLAIN are in the
// settings, those of SCRAM in the metadata.
type authentication struct{ n *Node }

func usesSASL(protocol string) bool { return strings.HasPrefix(protocol, "SASL_") }

// needsLogin tells whether the clients of a listener must log in.
func (n *Node) needsLogin(listener string) bool {
	i := slices.IndexFunc(n.live.Broker().Listeners, func(l config.Listener) bool { return l.Name == listener })
	return i >= 0 && usesSASL(n.live.Broker().Listeners[i].Protocol)
}

// newSASL returns the handler of logins. It is in both request tables of the startup handler.
func (n *Node) newSASL() *api.SASL {
	a := authentication{n}
	security := func() *config.Security { return &n.live.Broker().Security }
	return &api.SASL{
		Mechanisms: func(listener string) []string {
			if !n.needsLogin(listener) {
				return nil
			}
			return security().SASL[listener].Mechanisms
		},
		Begin:        a.begin,
		MaxSession:   func(listener, mechanism string) time.Duration { return security().SASL[listener].MaxSession[mechanism] },
		FailureDelay: func() time.Duration { return security().FailureDelay },
		Done:         a.done,
		Principal:    n.loginPrincipal,
	}
}

// begin implements api.SASL.Begin.
func (a authentication) begin(ctx context.Context, listener, mechanism string) (sasl.Server, error) {
	switch mechanism {
	case sasl.OAuthBearer:
		v, err := a.n.mechanisms.validator(listener)
		if err != nil {
			return nil, err
		}
		return sasl.NewOAuthBearer(func(token string) (string, sasl.Attributes, error) { return v.Validate(ctx, token) }), nil
	case sasl.GSSAPI:
		acceptor, err := a.n.mechanisms.acceptor(listener)
		if err != nil {
			return nil, err
		}
		return acceptor.Begin(), nil
	}
	if err := a.ready(ctx, mechanism); err != nil {
		return nil, err
	}
	return sasl.New(mechanism, users{a.n, listener}), nil
}

var errNodeStops = errors.New("the node stops")

// ready waits until the passwords for a mechanism are known. Those for SCRAM are in the metadata,
// which is complete once this node serves clients.
func (a authentication) ready(ctx context.Context, mechanism string) error {
	if mechanism == sasl.Plain || a.n.front.isUp.Load() {
		return nil
	}
	select {
	case <-a.n.front.up:
		return nil
	case <-a.n.front.closed:
		return errNodeStops
	case <-ctx.Done():
		return ctx.Err()
	}
}

// done counts and logs a login. The handlers of slog quote what clients have sent.
func (a authentication) done(l api.Login) {
	a.n.metrics.Login(l.Conn.Listener(), l.Again, l.Renews, l.Took, l.Err)
	log := a.n.logs.Logger(logWire).With("listener", l.Conn.Listener(), "remote", l.Conn.Remote().String(), "software", l.Conn.Software().Name, "again", l.Again)
	if l.Err != nil {
		a.n.auditLogin(l.Conn.Remote(), l.Conn.Listener(), l.Mechanism, l.Err)
		log.Info("a login failed", "mechanism", l.Mechanism[:min(len(l.Mechanism), 40)], "reason", l.Err)
		return
	}
	log.Debug("logged in", "mechanism", l.Mechanism, "user", l.User)
}

// users are those that may log in at a listener.
type users struct {
	n        *Node
	listener string
}

// Password implements sasl.Users.
func (u users) Password(user string) (string, bool) {
	return u.n.live.Broker().Security.SASL[u.listener].Logins[sasl.Plain].UserPassword(user)
}

// scramCodes are Kafka's numbers of the mechanisms.
var scramCodes = map[string]int8{sasl.ScramSHA256: 1, sasl.ScramSHA512: 2}

// Scram implements sasl.Users.
func (u users) Scram(user, mechanism string) (sasl.Credential, bool) {
	img := u.n.image.Load()
	if s := img.Scram(user, scramCodes[mechanism]); s != nil {
		return sasl.Credential{Salt: s.Salt, StoredKey: s.StoredKey, ServerKey: s.ServerKey, Iterations: int(s.Iterations)}, true
	}
	return sasl.Decoy(decoySecret(u.n.entry.cluster, img), user, mechanism), false
}

// decoySecret returns what the salts of unknown users are made from. All nodes must have the same, or
// a client that asks two of them could tell which users exist; and clients must not know it. The keys
// of the first user serve that purpose, because they are in the metadata of each node only.
func decoySecret(cluster string, img *meta.Image) []byte {
	h := sha256.New()
	h.Write([]byte(cluster))
	for _, s := range img.ScramUsers() {
		h.Write(s.StoredKey)
		h.Write(s.ServerKey)
		break
	}
	return h.Sum(nil)
}
