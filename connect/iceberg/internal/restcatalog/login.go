// SPDX-License-Identifier: Apache-2.0

package restcatalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"gregor/internal/cloudstore/s3"
)

// OAuth gets tokens by the client credentials grant (RFC 6749, 4.4).
type OAuth struct {
	ClientID, ClientSecret string
	// TokenURL is the catalog's own endpoint if it is empty.
	TokenURL string
	Scope    string
}

// SigV4 signs requests for a service of AWS.
type SigV4 struct {
	Service, Region string
	// Keys is called for each request.
	Keys func(context.Context) (s3.Keys, error)
}

// authorize adds the login to a request, and returns the secret that the request then carries.
func (c *Catalog) authorize(r *http.Request, q call) (secret string, err error) {
	if c.options.SigV4 != nil {
		return c.options.SigV4.sign(r, q.body)
	}

	token := cmp.Or(q.tableToken, c.options.Token)
	if c.options.OAuth != nil && q.tableToken == "" {
		token, err = c.accessToken(r.Context())
		if err != nil {
			return "", fmt.Errorf("get a token for the catalog: %w", err)
		}
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return token, nil
}

func (s *SigV4) sign(r *http.Request, body []byte) (sessionToken string, err error) {
	keys, err := s.Keys(r.Context())
	if err != nil {
		return "", fmt.Errorf("get AWS credentials for the catalog: %w", err)
	}

	// The signer escapes a path once, as S3 does. All other services sign the escaped path escaped again.
	escaped := r.Clone(r.Context())
	escaped.URL.Path, escaped.URL.RawPath = r.URL.EscapedPath(), ""
	r.Header = keys.Sign(escaped, body, s.Region, s.Service).Header
	return keys.SessionToken, nil
}

// tokenCache is guarded by its mutex, which is not held during a request. So two callers may each get a token.
type tokenCache struct {
	mu      sync.Mutex
	token   string
	renewAt time.Time
}

// current returns "" if a new token is needed.
func (t *tokenCache) current() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !time.Now().Before(t.renewAt) {
		return ""
	}
	return t.token
}

func (t *tokenCache) set(token string, renewAt time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.token, t.renewAt = token, renewAt
}

func (t *tokenCache) forget(rejected string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.token == rejected {
		t.token = ""
	}
}

// maxTokenLifetime also holds for a token whose lifetime is not stated.
const maxTokenLifetime = time.Hour

func (c *Catalog) accessToken(ctx context.Context) (string, error) {
	if token := c.tokens.current(); token != "" {
		return token, nil
	}

	// The credentials are in the form, as Iceberg's own clients send them.
	o := c.options.OAuth
	form := url.Values{"grant_type": {"client_credentials"}, "client_id": {o.ClientID}, "client_secret": {o.ClientSecret}}
	if o.Scope != "" {
		form.Set("scope", o.Scope)
	}
	address := cmp.Or(o.TokenURL, c.options.URI+"/v1/oauth/tokens")
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(form.Encode()))
	if err != nil {
		return "", permanent{err}
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	c.addHeaders(r)

	asked := time.Now()
	text, err := c.send(r, o.ClientSecret)
	if refusal, ok := errors.AsType[*statusError](err); ok {
		refusal.isFromCatalog = false // The endpoint's status says nothing about a table.
		if refusal.status == http.StatusNotFound {
			return "", permanent{fmt.Errorf("%w; check the address of the token endpoint", err)}
		}
	}
	if err != nil {
		return "", err
	}

	var answer struct {
		Token     string      `json:"access_token"`
		ExpiresIn json.Number `json:"expires_in"`
	}
	if json.Unmarshal(text, &answer) != nil || answer.Token == "" {
		return "", permanent{fmt.Errorf("POST %s: the answer is not JSON with an access_token", address)}
	}
	lifetime := maxTokenLifetime
	if seconds, err := answer.ExpiresIn.Float64(); err == nil && seconds < lifetime.Seconds() {
		lifetime = time.Duration(max(seconds, 0)) * time.Second
	}
	c.tokens.set(answer.Token, asked.Add(lifetime*9/10))
	return answer.Token, nil
}
