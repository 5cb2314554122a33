// SPDX-License-Identifier: Apache-2.0

package node

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/security/sasl"
)

func (n *Node) tokenIssuer() plan.TokenIssuer {
	s := n.live.Broker().Security.Tokens
	return plan.TokenIssuer{Key: meta.Secret(s.Key.Reveal()), Lifetime: s.Lifetime.Milliseconds(), MaxLifetime: s.MaxLifetime.Milliseconds()}
}

var _ sasl.Tokens = users{}

// Token implements sasl.Tokens.
//
// Differs from Kafka, where an expired token logs in until it is removed, for a session of no length.
func (u users) Token(id, mechanism string) (*sasl.Token, error) {
	key, t := u.n.tokenIssuer().Key, u.n.image.Load().Token(id)
	switch {
	case len(key) == 0:
		return nil, errors.New("the client has a delegation token, and delegation.token.secret.key is not set")
	case t == nil:
		return nil, errors.New("there is no delegation token with that id") // which may be an HMAC in the wrong place
	case t.Expired(u.n.cfg.Now().UnixMilli()):
		return nil, fmt.Errorf("delegation token %s has expired", t.ID)
	}
	mac, ok := t.HMAC(key)
	if !ok {
		return nil, fmt.Errorf("delegation token %s was issued with another delegation.token.secret.key than this node has", t.ID)
	}
	credential, err := u.n.tokenLogins.Of(t.ID, mac, mechanism)
	if err != nil {
		return nil, err
	}
	return &sasl.Token{Owner: strings.TrimPrefix(t.Owner, "User:"), Groups: t.Groups, Expires: time.UnixMilli(t.Expires), Credential: credential}, nil
}
