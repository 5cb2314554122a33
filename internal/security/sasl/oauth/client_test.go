// SPDX-License-Identifier: Apache-2.0

package oauth

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"gregor/internal/config"
	"gregor/internal/security/certs"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
)

func clientSettings(url string) config.OAuth {
	return config.OAuth{Request: config.TokenRequest{
		URL: url, ClientID: "a:b", ClientSecret: config.NewSecret("tweety +"), EncodeHeader: true, Scope: "read write",
		Backoff: config.Backoff{First: time.Millisecond, Max: time.Minute}, Renewal: config.Renewal{Factor: 0.8},
	}}
}

func TestRequestsToken(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	provider := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, secret, _ := r.BasicAuth(); id != "a%3Ab" || secret != "tweety+%2B" || r.FormValue("scope") != "read write" {
			t.Errorf("%q %q %v", id, secret, r.Form)
		}
		if requests.Add(1) < 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, `{"access_token":"abc","expires_in":"3600"}`)
	}))
	provider.Config.ErrorLog = log.New(t.Output(), "", 0)
	provider.StartTLS()
	defer provider.Close()
	s := clientSettings(provider.URL)
	s.TLS.TrustStore.Certificates = config.NewSecret(string(pem.EncodeToMemory(&pem.Block{
		Type:  "CERTIFICATE",
		Bytes: provider.Certificate().Raw,
	})))
	c := assert.Must(NewClient(t.Context(), s, map[string]string{"pool": "7"}))
	for range 2 {
		if _, message, err := c.Authenticate(t.Context(), ""); string(message) != "n,,\x01auth=Bearer abc\x01pool=7\x01\x01" || requests.Load() != 3 {
			t.Errorf("%q after %d requests: %v", message, requests.Load(), err)
		}
	}
	s.TLS.TrustStore.Certificates, s.Request.Backoff.Max = config.NewSecret(certstest.New(t, "other").PEM), 0
	_, _, err := assert.Must(NewClient(t.Context(), s, nil)).Authenticate(t.Context(), "")
	wantError(t, "an untrusted provider", err, "authority")
}

func TestBadResponses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{401, `{"error":"invalid_client","error_description":"tweety is wrong"}`, `HTTP status 401, "invalid_client"`},
		{307, "", "HTTP status 307"},
		{200, "<html>tweety", "not JSON"},
		{200, "{}", "access_token"},
		{200, strings.Repeat(" ", maxDocument+1), "more than"},
	} {
		var requests atomic.Int32
		provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		_, _, err := assert.Must(NewClient(t.Context(), clientSettings(provider.URL), nil)).Authenticate(t.Context(), "")
		provider.Close()
		wantError(t, c.status, err, c.want)
		if requests.Load() != 1 || strings.Contains(fmt.Sprint(err), "tweety") {
			t.Errorf("%d requests: %v", requests.Load(), err)
		}
	}
}

func TestAssertions(t *testing.T) {
	t.Parallel()
	_, key := certstest.New(t, "ca").Issue(t, "client")
	r := config.TokenRequest{BearerGrant: true, Assertion: config.Assertion{
		KeyFile: writeFile(t, key), Algorithm: "ES256", Issuer: "me", Audience: "setting", Lifetime: time.Minute, Backdate: time.Second,
		TemplateFile: writeFile(t, `{"header":{"kid":"k","alg":"none"},"payload":{"aud":"template","exp":1}}`),
	}}
	form := assert.Must(tokenForm(&r))
	keys := keySet{{JSONWebKey: jose.JSONWebKey{KeyID: "k",
		Key: assert.Must(certs.SigningKey(r.Assertion.KeyFile, config.Secret{})).Public()}}}
	var c claims
	err := json.Unmarshal(assert.Must(keys.verify(form.Get("assertion"))), &c)
	if err != nil || c["iss"] != "me" || c["aud"] != "template" || c["sub"] != nil || c.date("exp").Sub(c.date("nbf")) != 61*time.Second ||
		!strings.HasSuffix(form.Get("grant_type"), "jwt-bearer") {
		t.Error(c, form, err)
	}
	r.Assertion.Algorithm = "RS256"
	_, err = tokenForm(&r)
	wantError(t, "a key of another type", err, "RS256")
	r.BearerGrant, r.Assertion.File = false, writeFile(t, "\xef\xbb\xbfa.b.c\r\n")
	if form := assert.Must(tokenForm(&r)); form.Get("client_assertion") != "a.b.c" || form.Get("grant_type") != "client_credentials" {
		t.Error(form)
	}
}

func FuzzTokenResponse(f *testing.F) {
	f.Add([]byte(`{"access_token":"e30.eyJleHAiOjF9.","expires_in":5}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if token, expires, err := parseTokenResponse(body, time.Unix(1000, 0)); err == nil && (token == "" || expires.IsZero()) {
			t.Fatal(token, expires)
		}
	})
}
