// SPDX-License-Identifier: Apache-2.0

package authn

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/config"
	"gregor/internal/security/sasl"
)

// users are those that may log in at a listener.
type users struct {
	cfg         *Config
	tokenLogins *sasl.TokenCredentials
	listener    string
}

func (a *Authenticator) usersAt(listener string) users {
	return users{cfg: &a.cfg, tokenLogins: &a.tokenLogins, listener: listener}
}

// Password implements sasl.Users.
func (u users) Password(user string) (string, bool) {
	return u.cfg.Live.Broker().Security.SASL[u.listener].Logins[sasl.Plain].UserPassword(user)
}

// scramCodes are Kafka's numbers of the mechanisms.
var scramCodes = map[string]int8{sasl.ScramSHA256: 1, sasl.ScramSHA512: 2}

// Scram implements sasl.Users.
func (u users) Scram(user, mechanism string) (sasl.Credential, bool) {
	img := u.cfg.Image()
	if s := img.Scram(user, scramCodes[mechanism]); s != nil {
		return sasl.Credential{Salt: s.Salt, StoredKey: s.StoredKey, ServerKey: s.ServerKey, Iterations: int(s.Iterations)}, true
	}
	return sasl.Decoy(decoySecret(u.cfg.Cluster(), img), user, mechanism), false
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

// TokenIssuer returns the settings of delegation tokens.
func TokenIssuer(b *config.Broker) plan.TokenIssuer {
	s := b.Security.Tokens
	return plan.TokenIssuer{
		Key: meta.Secret(s.Key.Reveal()), Lifetime: s.Lifetime.Milliseconds(), MaxLifetime: s.MaxLifetime.Milliseconds(),
	}
}

var _ sasl.Tokens = users{}

// Token implements sasl.Tokens.
//
// Differs from Kafka, where an expired token logs in until it is removed, for a session of no length.
func (u users) Token(id, mechanism string) (*sasl.Token, error) {
	key, t := TokenIssuer(u.cfg.Live.Broker()).Key, u.cfg.Image().Token(id)
	switch {
	case len(key) == 0:
		return nil, errors.New("the client has a delegation token, and delegation.token.secret.key is not set")
	case t == nil:
		return nil, errors.New("there is no delegation token with that id") // which may be an HMAC in the wrong place
	case t.Expired(u.cfg.Now().UnixMilli()):
		return nil, fmt.Errorf("delegation token %s has expired", t.ID)
	}
	mac, ok := t.HMAC(key)
	if !ok {
		return nil, fmt.Errorf("delegation token %s was issued with another delegation.token.secret.key than this node has", t.ID)
	}
	credential, err := u.tokenLogins.Of(t.ID, mac, mechanism)
	if err != nil {
		return nil, err
	}
	return &sasl.Token{
		Owner: strings.TrimPrefix(t.Owner, "User:"), Groups: t.Groups, Expires: time.UnixMilli(t.Expires), Credential: credential,
	}, nil
}
