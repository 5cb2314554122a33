// SPDX-License-Identifier: Apache-2.0

package sasl

import (
	"errors"
	"fmt"
	"strings"
)

// MaxTokenBytes limits a message of OAUTHBEARER or GSSAPI.
const MaxTokenBytes = 64 << 10

// ErrScope marks a valid token that lacks a required scope.
var ErrScope = errors.New("the token lacks a required scope")

// NewOAuthBearer begins a login by OAUTHBEARER (RFC 7628). The errors of validate are logged, and must
// not contain the token.
func NewOAuthBearer(validate func(token string) (user string, a Attributes, err error)) Server {
	return &oauthBearer{validate: validate}
}

type oauthBearer struct {
	validate   func(token string) (string, Attributes, error)
	ended      bool
	user       string
	attributes Attributes
}

func (o *oauthBearer) User() string           { return o.user }
func (o *oauthBearer) Attributes() Attributes { return o.attributes }

// Step takes the only message. Source: OAuthBearerSaslServer.java.
//
// Differs from Kafka: a client whose token was refused cannot try another one on the same connection.
func (o *oauthBearer) Step(message []byte) ([]byte, bool, error) {
	if o.ended {
		return nil, false, &Refusal{Cause: "a message after the last one of OAUTHBEARER"}
	}
	o.ended = true
	as, token, err := parseBearerMessage(message)
	if err != nil {
		return nil, false, &Refusal{Cause: "the message of OAUTHBEARER is malformed: " + err.Error()}
	}
	user, attributes, err := o.validate(token)
	if err != nil {
		status := `{"status":"invalid_token"}`
		if errors.Is(err, ErrScope) {
			status = `{"status":"insufficient_scope"}`
		}
		return nil, false, &Refusal{Told: status, Cause: err.Error(), Challenge: true}
	}
	if as != "" && as != user {
		return nil, false, &Refusal{
			Told:  fmt.Sprintf("Authentication failed: Client requested an authorization id (%.1024s) that is different from the token's principal name (%s)", as, user),
			Cause: fmt.Sprintf("user %s asks to act as %s", quote(user), quote(as)),
		}
	}
	o.user, o.attributes = user, attributes
	return nil, true, nil
}

// parseBearerMessage reads n,[a=id],^Aauth=Bearer token^A[key=value^A...]^A. Other keys are ignored.
func parseBearerMessage(message []byte) (as, token string, err error) {
	if len(message) > MaxTokenBytes {
		return "", "", fmt.Errorf("it has more than %d bytes", MaxTokenBytes)
	}
	header, pairs, _ := strings.Cut(string(message), ",\x01")
	if header != "n," {
		escaped, named := strings.CutPrefix(header, "n,a=")
		var valid bool
		as, valid = unescape(escaped)
		if !named || !valid {
			return "", "", errors.New("the GS2 header is invalid")
		}
	}
	pairs, ok := strings.CutSuffix(pairs, "\x01\x01")
	if !ok {
		return "", "", errors.New("it is truncated")
	}
	for pair := range strings.SplitSeq(pairs, "\x01") {
		key, value, _ := strings.Cut(pair, "=")
		if key == "" || value == "" {
			return "", "", errors.New("a part is not key=value")
		}
		if key != "auth" {
			continue
		}
		words := strings.Fields(value)
		if token != "" || len(words) != 2 || !strings.EqualFold(words[0], "Bearer") {
			return "", "", errors.New("auth must be one bearer token")
		}
		token = words[1]
	}
	if token == "" {
		return "", "", errors.New("auth is missing")
	}
	return as, token, nil
}
