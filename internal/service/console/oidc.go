// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gregor/internal/service"
)

// Single sign-on is OAuth's authorization code flow with PKCE (RFC 7636). Its result is an access token,
// which the node checks as it does those of Kafka clients.

const (
	signOnTime      = 10 * time.Minute
	providerTimeout = 10 * time.Second
)

// signOn is kept in a cookie while the browser is at the provider.
type signOn struct {
	State, Verifier, Redirect string
	Until                     time.Time
}

type provider struct {
	Issuer        string `json:"issuer"`
	Authorization string `json:"authorization_endpoint"`
	Token         string `json:"token_endpoint"`
}

func (c *call) serveOIDC() {
	next := "../"
	p, err := remember(c, "provider", time.Minute, c.discoverProvider)
	switch {
	case err != nil:
	case c.r.URL.Path == "/oidc/start":
		next, err = c.startSignOn(p)
	default:
		err = c.finishSignOn(p)
	}
	if err != nil {
		c.env.Log.Warn("single sign-on failed", "remote", c.host(), "error", err)
		next = "../#/?login=failed"
	}
	c.w.Header().Set("Location", next) // http.Redirect would resolve it against the path without its prefix
	c.w.WriteHeader(http.StatusFound)
}

func (c *call) discoverProvider() (p provider, err error) {
	issuer := strings.TrimSuffix(c.settings.issuer, "/")
	if !c.loginRequired() {
		return p, errors.New("the cluster has no logins")
	}
	if err := c.askProvider(http.MethodGet, issuer+"/.well-known/openid-configuration", nil, &p); err != nil {
		return p, err
	}
	if strings.TrimSuffix(p.Issuer, "/") != issuer || !isPrivate(p.Authorization) || !isPrivate(p.Token) {
		return p, fmt.Errorf("the provider names another issuer or an endpoint without TLS: %+v", p)
	}
	return p, nil
}

func (c *call) startSignOn(p provider) (string, error) {
	callback := url.URL{Scheme: "http", Host: c.r.Host, Path: basePath + "/oidc/callback"}
	if c.usesTLS() {
		callback.Scheme = "https"
	}
	s := signOn{rand.Text(), rand.Text() + rand.Text(), callback.String(), time.Now().Add(signOnTime)}
	challenge := sha256.Sum256([]byte(s.Verifier))
	query, separator := url.Values{
		"response_type": {"code"}, "client_id": {c.settings.Text("oidc.client.id")}, "scope": {cmp.Or(c.settings.Text("oidc.scope"), "openid")},
		"redirect_uri": {s.Redirect}, "state": {s.State}, "code_challenge_method": {"S256"}, "code_challenge": {base64.RawURLEncoding.EncodeToString(challenge[:])},
	}, "?"
	if strings.Contains(p.Authorization, "?") {
		separator = "&"
	}
	// Lax, because the browser returns from another site.
	return p.Authorization + separator + query.Encode(), c.writeCookie(c.settings.cookie+"-oidc", s, s.Until, http.SameSiteLaxMode)
}

func (c *call) finishSignOn(p provider) error {
	var s signOn
	query, cookie := c.r.URL.Query(), c.settings.cookie+"-oidc"
	if !c.readCookie(cookie, &s) || time.Now().After(s.Until) || query.Get("state") != s.State {
		return errors.New("this browser has not begun the login, or too long ago")
	}
	if err := c.writeCookie(cookie, signOn{}, time.Time{}, http.SameSiteLaxMode); err != nil {
		return err
	}
	if query.Has("error") {
		return fmt.Errorf("the provider refuses: %.100q %.200q", query.Get("error"), query.Get("error_description"))
	}
	var tokens struct {
		Access string `json:"access_token"`
	}
	form := url.Values{
		"grant_type": {"authorization_code"}, "code": {query.Get("code")}, "redirect_uri": {s.Redirect},
		"client_id": {c.settings.Text("oidc.client.id")}, "code_verifier": {s.Verifier},
	}
	if err := c.askProvider(http.MethodPost, p.Token, form, &tokens); err != nil || tokens.Access == "" {
		return cmp.Or(err, errors.New("the provider has sent no access token"))
	}
	return c.beginSession(service.Credentials{Token: tokens.Access, Host: c.host()})
}

func (c *call) askProvider(method, address string, form url.Values, result any) error {
	req, err := http.NewRequestWithContext(c.ctx, method, address, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Close = true
	if form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if secret := c.settings.Text("oidc.client.secret"); secret != "" {
			req.SetBasicAuth(url.QueryEscape(form.Get("client_id")), url.QueryEscape(secret)) // RFC 6749, 2.3.1
		}
	}
	resp, err := (&http.Client{Timeout: providerTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, defaultMaxBody))
	if err != nil || resp.StatusCode != http.StatusOK {
		return cmp.Or(err, fmt.Errorf("%s responds with status %d: %.200q", address, resp.StatusCode, body))
	}
	return json.Unmarshal(body, result)
}
