// SPDX-License-Identifier: Apache-2.0

package oauth

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gregor/internal/base/span"
	"gregor/internal/config"
)

// requestToken asks a token endpoint once.
func requestToken(ctx context.Context, e endpoint, r *config.TokenRequest, form url.Values) (token string, expires time.Time, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url, strings.NewReader(form.Encode()))
	if err != nil {
		return "", expires, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if !r.Assertion.Given() && !r.ClientSecret.Empty() {
		id, secret := r.ClientID, r.ClientSecret.Reveal()
		if r.EncodeHeader {
			id, secret = url.QueryEscape(id), url.QueryEscape(secret)
		}
		req.SetBasicAuth(id, secret)
	}
	body, err := e.do(req)
	if err != nil {
		return "", expires, err
	}
	return parseTokenResponse(body, time.Now())
}

// tokenForm returns the parameters of RFC 6749, 4.4, or of RFC 7523.
func tokenForm(r *config.TokenRequest) (url.Values, error) {
	form := url.Values{"grant_type": {"client_credentials"}}
	if r.Scope != "" {
		form.Set("scope", r.Scope)
	}
	if !r.Assertion.Given() {
		return form, nil
	}
	assertion, err := newAssertion(&r.Assertion, time.Now())
	if err != nil {
		return nil, err
	}
	if r.BearerGrant {
		form.Set("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer")
		form.Set("assertion", assertion)
		return form, nil
	}
	form.Set("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
	form.Set("client_assertion", assertion)
	if r.ClientID != "" {
		form.Set("client_id", r.ClientID)
	}
	return form, nil
}

// parseTokenResponse takes the expiry from the token if that is a JWT, as brokers do.
func parseTokenResponse(body []byte, now time.Time) (token string, expires time.Time, err error) {
	var resp struct {
		AccessToken string      `json:"access_token"`
		IDToken     string      `json:"id_token"`
		ExpiresIn   json.Number `json:"expires_in"`
	}
	err = json.Unmarshal(body, &resp)
	token = cmp.Or(resp.AccessToken, resp.IDToken)
	if err != nil || token == "" {
		return "", expires, errors.New("the response is not JSON with an access_token")
	}
	if parts := strings.Split(token, "."); len(parts) == 3 {
		var c claims
		if payload, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil && json.Unmarshal(payload, &c) == nil {
			expires = c.date("exp")
		}
	}
	if expires.IsZero() {
		seconds, _ := resp.ExpiresIn.Int64()
		expires = now.Add(span.Of(max(seconds, 0), time.Second))
	}
	return token, expires, nil
}

// ReadToken reads a file that holds one token.
func ReadToken(file string) (string, error) {
	text, err := readFile(file)
	if err != nil {
		return "", err
	}
	words := strings.Fields(string(text))
	if len(words) != 1 {
		return "", errors.New(file + " does not hold exactly one token")
	}
	return words[0], nil
}
