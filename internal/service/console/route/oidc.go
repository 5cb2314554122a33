// SPDX-License-Identifier: Apache-2.0

package route

import (
	"cmp"
	"context"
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

// BasePath is where the browser finds the console.
const BasePath = "/console"

const (
	signOnTime      = 10 * time.Minute
	providerTimeout = 10 * time.Second
)

// OIDC configures single sign-on, which is off without an Issuer.
//
// It is OAuth's authorization code flow with PKCE (RFC 7636): oidc/start sends the browser to the provider, which
// returns it to oidc/callback. The result is an access token, which the node checks as it does those of Kafka clients.
type OIDC struct {
	Issuer, ClientID, ClientSecret, Scope string
}

// signOn is kept in a cookie while the browser is at the provider, and is used once. The cookie is lax, because
// the browser returns from another site.
type signOn struct {
	State, Verifier, Redirect string
	Until                     time.Time
}

func signOnCookie(c *Call) string { return c.server.config.Cookie + "-oidc" }

type provider struct {
	Issuer        string `json:"issuer"`
	Authorization string `json:"authorization_endpoint"`
	Token         string `json:"token_endpoint"`
}

func (o OIDC) serve(c *Call) {
	next, err := o.step(c)
	if err != nil {
		c.Env.Log.Warn("single sign-on failed", "remote", remoteHost(c.r), "error", err)
		next = "../#/?login=failed"
	}
	// http.Redirect would resolve the location against the path without its prefix.
	c.w.Header().Set("Location", next)
	c.w.WriteHeader(http.StatusFound)
}

// step returns where the browser goes next.
func (o OIDC) step(c *Call) (next string, err error) {
	if !LoginRequired(c.Env) {
		return "", errors.New("the cluster has no logins")
	}
	p, err := Remember(c, "provider", time.Minute, func() (provider, error) { return o.discover(c.Ctx) })
	if err != nil {
		return "", err
	}
	if c.r.URL.Path == "/oidc/start" {
		return o.start(c, p)
	}
	return "../", o.finish(c, p)
}

func (o OIDC) discover(ctx context.Context) (p provider, err error) {
	issuer := strings.TrimSuffix(o.Issuer, "/")
	if err := o.ask(ctx, http.MethodGet, issuer+"/.well-known/openid-configuration", nil, &p); err != nil {
		return p, err
	}
	if strings.TrimSuffix(p.Issuer, "/") != issuer || !IsPrivate(p.Authorization) || !IsPrivate(p.Token) {
		return p, fmt.Errorf("the provider names another issuer or an endpoint without TLS: %+v", p)
	}
	return p, nil
}

func (o OIDC) start(c *Call, p provider) (next string, err error) {
	callback := url.URL{Scheme: "http", Host: c.r.Host, Path: BasePath + "/oidc/callback"}
	if usesTLS(c.r) {
		callback.Scheme = "https"
	}
	s := signOn{State: rand.Text(), Verifier: rand.Text() + rand.Text(), Redirect: callback.String(), Until: time.Now().Add(signOnTime)}
	if err := c.server.sessions.writeCookie(c, signOnCookie(c), s, s.Until, http.SameSiteLaxMode); err != nil {
		return "", err
	}
	challenge := sha256.Sum256([]byte(s.Verifier))
	query := url.Values{
		"response_type":         {"code"},
		"client_id":             {o.ClientID},
		"scope":                 {cmp.Or(o.Scope, "openid")},
		"redirect_uri":          {s.Redirect},
		"state":                 {s.State},
		"code_challenge_method": {"S256"},
		"code_challenge":        {base64.RawURLEncoding.EncodeToString(challenge[:])},
	}
	separator := "?"
	if strings.Contains(p.Authorization, "?") {
		separator = "&"
	}
	return p.Authorization + separator + query.Encode(), nil
}

func (o OIDC) finish(c *Call, p provider) error {
	var s signOn
	query := c.r.URL.Query()
	if !c.server.sessions.readCookie(c, signOnCookie(c), &s) || time.Now().After(s.Until) || query.Get("state") != s.State {
		return errors.New("this browser has not begun the login, or too long ago")
	}
	if err := c.server.sessions.writeCookie(c, signOnCookie(c), signOn{}, time.Time{}, http.SameSiteLaxMode); err != nil {
		return err
	}
	if query.Has("error") {
		return fmt.Errorf("the provider refuses: %.100q %.200q", query.Get("error"), query.Get("error_description"))
	}
	var tokens struct {
		Access string `json:"access_token"`
	}
	form := url.Values{
		"grant_type":    {"authorization_code"},
		"code":          {query.Get("code")},
		"redirect_uri":  {s.Redirect},
		"client_id":     {o.ClientID},
		"code_verifier": {s.Verifier},
	}
	if err := o.ask(c.Ctx, http.MethodPost, p.Token, form, &tokens); err != nil {
		return err
	}
	if tokens.Access == "" {
		return errors.New("the provider has sent no access token")
	}
	return beginSession(c, service.Credentials{Token: tokens.Access, Host: remoteHost(c.r)})
}

// ask follows no redirect, which could take the secret or the code to another server.
func (o OIDC) ask(ctx context.Context, method, address string, form url.Values, result any) error {
	req, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Close = true
	if form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if o.ClientSecret != "" {
			// RFC 6749, section 2.3.1, requires the escaping.
			req.SetBasicAuth(url.QueryEscape(o.ClientID), url.QueryEscape(o.ClientSecret))
		}
	}
	direct := &http.Client{
		Timeout:       providerTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := direct.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, defaultMaxBody))
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s responds with status %d: %.200q", address, resp.StatusCode, body)
	}
	return json.Unmarshal(body, result)
}
