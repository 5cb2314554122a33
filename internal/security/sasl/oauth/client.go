// SPDX-License-Identifier: Apache-2.0

package oauth

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	saslclient "github.com/twmb/franz-go/pkg/sasl"
	bearer "github.com/twmb/franz-go/pkg/sasl/oauth"

	"gregor/internal/config"
	"gregor/internal/security/sasl"
	"gregor/internal/security/sasl/renewal"
)

// Client logs in by OAUTHBEARER. Its connections share one token.
type Client struct {
	source     endpoint
	extensions map[string]string
	form       func() (url.Values, error)
	token      renewal.Cache[string]
}

// NewClient returns a client whose requests to the provider end with ctx.
func NewClient(ctx context.Context, s config.OAuth, extensions map[string]string) (*Client, error) {
	source, err := newEndpoint(s.Request.URL, &s)
	if err != nil {
		return nil, err
	}
	c := &Client{source: source, extensions: extensions}
	c.form = func() (url.Values, error) { return tokenForm(&s.Request) }
	c.token.Schedule = s.Request.Renewal
	c.token.Fetch = func() (token string, expires time.Time, err error) {
		err = retry(ctx, s.Request.Backoff, func() (err error) {
			form, err := c.form()
			if err != nil {
				return err
			}
			token, expires, err = requestToken(ctx, source, &s.Request, form)
			return err
		})
		return token, expires, err
	}
	return c, nil
}

// UseForm makes a new client ask for tokens with other parameters than Kafka's.
func (c *Client) UseForm(form func() (url.Values, error)) { c.form = form }

// DialWith makes a new client connect to the provider with dial. It then uses no proxy, so dial sees the provider's address.
func (c *Client) DialWith(dial func(ctx context.Context, network, addr string) (net.Conn, error)) {
	if c.source.client != nil {
		transport := c.source.client.Transport.(*http.Transport)
		transport.DialContext, transport.Proxy = dial, nil
	}
}

// Name implements franz-go's sasl.Mechanism.
func (c *Client) Name() string { return sasl.OAuthBearer }

// Authenticate implements franz-go's sasl.Mechanism.
func (c *Client) Authenticate(ctx context.Context, addr string) (saslclient.Session, []byte, error) {
	token, err := c.currentToken(ctx)
	if err != nil {
		return nil, nil, &sasl.CredentialError{Cause: fmt.Sprintf("get a token from %s: %v", c.source.url, err)}
	}
	_, message, err := bearer.Auth{Token: token, Extensions: c.extensions}.AsMechanism().Authenticate(ctx, addr)
	return &session{}, message, err
}

func (c *Client) currentToken(ctx context.Context) (string, error) {
	if c.source.file != "" {
		return ReadToken(c.source.file)
	}
	return c.token.Get(ctx)
}

// Invalidate makes the client replace its token.
func (c *Client) Invalidate() { c.token.Invalidate() }

type session struct{ refused bool }

// Challenge acknowledges a refusal, which the broker then repeats with an error code (RFC 7628, 3.2.3).
func (s *session) Challenge(answer []byte) (bool, []byte, error) {
	if s.refused {
		return false, nil, fmt.Errorf("the broker refused the token, and then sent %.100q", answer)
	}
	s.refused = len(answer) > 0
	if s.refused {
		return false, []byte{1}, nil
	}
	return true, nil, nil
}
