// SPDX-License-Identifier: Apache-2.0

package oauth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"gregor/internal/config"
	"gregor/internal/security/sasl/oauth/oauthtest"
	"gregor/internal/testing/assert"
)

// wantError checks that err contains a text; "" means no error.
func wantError(t *testing.T, what any, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		t.Errorf("%.100v: %v, want %q", what, err, want)
	}
}

func writeFile(t *testing.T, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func validation(keysURL string) config.TokenValidation {
	return config.TokenValidation{
		KeysURL:      keysURL,
		KeysRefresh:  time.Hour,
		KeysBackoff:  config.Backoff{First: 100 * time.Millisecond, Max: 10 * time.Second},
		Issuer:       "issuer",
		Audiences:    []string{"kafka", "gregor"},
		ClockSkew:    30 * time.Second,
		SubjectClaim: "sub",
		ScopeClaim:   "scp",
		GroupsClaim:  "groups",
	}
}

func TestClaims(t *testing.T) {
	t.Parallel()
	v, now := validation(""), time.Unix(1000, 0)
	v.RequiredScopes = []string{"read", "write"}
	for _, c := range []struct {
		claim string
		value any
		want  string
	}{
		{"exp", 971, ""}, {"exp", 1e300, ""}, {"exp", 970, "expired at"}, {"exp", 0, "expired at"},
		{"exp", nil, "lacks exp"}, {"exp", "2000", "invalid date"}, {"exp", -1e300, "invalid date"}, {"iat", nil, "lacks exp or iat"},
		{"nbf", 1030, ""}, {"nbf", 1031, "not valid before"}, {"nbf", "x", "invalid date"},
		{"aud", []string{"mail", "gregor"}, ""}, {"aud", "mail", `audience is "mail"`}, {"aud", "Kafka", "audience"}, {"aud", nil, "audience"}, {"aud", 7, "audience"},
		{"iss", "issuer/", "issuer is"}, {"iss", nil, "issuer is"}, {"iss", "a\nb", `"a\nb"`},
		{"sub", "*", ""}, {"sub", nil, "claim sub"}, {"sub", " ", "claim sub"}, {"sub", 7, "claim sub"}, {"sub", strings.Repeat("x", 1025), "claim sub"},
		{"scp", []string{"write", "read"}, ""}, {"scp", "read writer", `scope, "write"`}, {"scp", nil, "scope"},
		{"groups", "one", ""}, {"groups", []any{"a", 1}, "claim groups"}, {"groups", make([]string, 1001), "claim groups"},
	} {
		changes := claims{"scp": "read admin write"}
		changes[c.claim] = c.value
		_, a, err := checkClaims(oauthtest.Claims(changes), &v, now)
		wantError(t, c, err, c.want)
		if err == nil && !a.Expires.After(now) {
			t.Errorf("%v: the session ends at %v", c, a.Expires)
		}
	}
}

func TestClaimNames(t *testing.T) {
	t.Parallel()
	v := config.TokenValidation{SubjectClaim: "https://example.org/name", GroupsClaim: "realm.roles"}
	payload := oauthtest.Claims(claims{v.SubjectClaim: "007", "realm": claims{"roles": []string{"ops", "a, b", "ops"}}, "exp": 2000})
	user, a, err := checkClaims(payload, &v, time.Unix(1000, 0))
	if err != nil || user != "007" || !slices.Equal(a.Groups, []string{"a, b", "ops"}) || a.Expires.Unix() != 2000 {
		t.Errorf("%q %+v %v", user, a, err)
	}
}

func TestSignatures(t *testing.T) {
	t.Parallel()
	strong, weak := assert.Must(rsa.GenerateKey(rand.Reader, 2048)), assert.Must(rsa.GenerateKey(rand.Reader, 1024))
	curve, foreign := assert.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)),
		assert.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	shared := assert.Must(x509.MarshalPKIXPublicKey(strong.Public()))
	keys := assert.Must(parseKeys(assert.Must(json.Marshal(claims{"keys": []any{
		claims{"kty": "unknown"},
		jose.JSONWebKey{KeyID: "rsa", Key: strong.Public()}, jose.JSONWebKey{KeyID: "pinned", Key: strong.Public(), Algorithm: "RS256"},
		jose.JSONWebKey{KeyID: "weak", Key: weak.Public()}, jose.JSONWebKey{KeyID: "ec", Key: curve.Public()},
		jose.JSONWebKey{KeyID: "enc", Key: foreign.Public(), Use: "enc"}, jose.JSONWebKey{KeyID: "shared", Key: shared},
	}}))))
	token := func(alg jose.SignatureAlgorithm, key any, id string) string {
		options := (&jose.SignerOptions{EmbedJWK: key == any(foreign)}).WithHeader("kid", id)
		return assert.Must(assert.Must(assert.Must(jose.NewSigner(jose.SigningKey{Algorithm: alg, Key: key},
			options)).Sign([]byte("{}"))).CompactSerialize())
	}
	good := token(jose.RS256, strong, "pinned")
	for name, c := range map[string]struct{ token, want string }{
		"RS256":                    {good, ""},
		"PS512":                    {token(jose.PS512, strong, "rsa"), ""},
		"ES256 without a key id":   {token(jose.ES256, curve, ""), ""},
		"not the key's algorithm":  {token(jose.PS512, strong, "pinned"), "does not match"},
		"not the key's type":       {token(jose.ES256, curve, "rsa"), "does not match"},
		"own key in the header":    {token(jose.ES256, foreign, "ec"), "does not match"},
		"key for encryption":       {token(jose.ES256, foreign, "enc"), "unknown key"},
		"short key":                {token(jose.RS256, weak, "weak"), "unknown key"},
		"HMAC with the public key": {token(jose.HS256, shared, "rsa"), `"HS256" is not accepted`},
		"HMAC with a listed key":   {token(jose.HS256, shared, "shared"), `"HS256" is not accepted`},
		"unsigned":                 {base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + ".e30.", `"none" is not accepted`},
		"other payload":            {strings.Replace(good, ".e30.", ".eyB9.", 1), "does not match"},
		"signature removed":        {good[:strings.LastIndex(good, ".")+1], "token"},
		"opaque":                   {"abc", "not a signed JWT"},
	} {
		_, err := keys.verify(c.token)
		wantError(t, name, err, c.want)
	}
}

func TestKeyFiles(t *testing.T) {
	t.Parallel()
	issuer := oauthtest.New(t)
	set := string(issuer.KeySet())
	for content, want := range map[string]string{
		set: "", "\xef\xbb\xbf" + set + "\r\n": "", "\xff\xfe" + strings.Join(strings.Split(set, ""), "\x00") + "\x00": "",
		"": "not a JSON Web Key Set", "{}": "not a JSON Web Key Set", `{"keys":[]}`: "no signing key",
		set + strings.Repeat(" ", maxDocument): "more than", `{"keys":[{}` + strings.Repeat(",{}", maxKeys) + "]}": "more than 100 keys",
	} {
		v := assert.Must(NewValidator(config.OAuth{Validation: validation("file:" + writeFile(t, content))}))
		err := v.Load(t.Context())
		if err == nil {
			_, _, err = v.Validate(t.Context(), issuer.Token(nil))
		}
		wantError(t, content, err, want)
	}
}

type roundTripper func() (*http.Response, error)

func (f roundTripper) RoundTrip(*http.Request) (*http.Response, error) { return f() }

func TestKeyRefresh(t *testing.T) {
	t.Parallel()
	issuer, stranger := oauthtest.New(t), oauthtest.New(t)
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		var fetches, failures atomic.Int32
		v := assert.Must(NewValidator(config.OAuth{Validation: validation(issuer.URL)}))
		v.source.client.Transport = roundTripper(func() (*http.Response, error) {
			fetches.Add(1)
			if down.Load() {
				return nil, errors.New("down")
			}
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(issuer.KeySet()))}, nil
		})
		go v.Run(t.Context(), func(error) { failures.Add(1) })
		check := func(what, token, want string) {
			_, _, err := v.Validate(t.Context(), token)
			wantError(t, what, err, want)
		}
		lasting := claims{"exp": maxDate}
		check("the first key", issuer.Token(nil), "")
		issuer.Rotate()
		second := issuer.Token(lasting)
		check("a new key", second, "")

		var logins sync.WaitGroup
		for range 200 {
			logins.Go(func() { check("a stranger", stranger.Token(nil), "unknown key") })
		}
		logins.Wait()
		if n := fetches.Load(); n != 3 {
			t.Errorf("%d fetches", n)
		}

		issuer.Rotate()
		check("a withdrawn key before the refresh", second, "")
		time.Sleep(61 * time.Minute)
		check("a withdrawn key", second, "unknown key")

		third := issuer.Token(lasting)
		down.Store(true)
		time.Sleep(62 * time.Minute)
		check("while the provider is down", third, "")
		if failures.Load() == 0 {
			t.Error("no failure was reported")
		}
		issuer.Rotate()
		down.Store(false)
		time.Sleep(time.Minute)
		check("after the provider is back", third, "unknown key")
	})
}

func FuzzToken(f *testing.F) {
	issuer := &oauthtest.Issuer{}
	issuer.Rotate()
	f.Add(issuer.KeySet(), issuer.Token(nil))
	issuer.Rotate()
	unused := assert.Must(parseKeys(issuer.KeySet()))
	f.Fuzz(func(t *testing.T, document []byte, token string) {
		if _, err := unused.verify(token); err == nil {
			t.Fatal("a key that has signed nothing verifies the token")
		}
		keys, _ := parseKeys(document)
		if _, err := keys.verify(token); err != nil && strings.Contains(err.Error(), "\n") {
			t.Fatalf("%q", err)
		}
	})
}

func FuzzClaims(f *testing.F) {
	f.Add(oauthtest.Claims(claims{"groups": []string{"b", "a"}, "nbf": 1.5}))
	v, now := validation(""), time.Unix(1000, 0)
	f.Fuzz(func(t *testing.T, payload []byte) {
		user, a, err := checkClaims(payload, &v, now)
		if err == nil && (user == "" || !a.Expires.After(now) || !slices.IsSorted(a.Groups)) {
			t.Fatalf("%q %+v", user, a)
		}
	})
}
