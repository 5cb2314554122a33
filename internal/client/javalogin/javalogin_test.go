// SPDX-License-Identifier: Apache-2.0

package javalogin

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/client"
	"gregor/internal/config/jaas"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/mockhttp"
)

// Package linksource tests the IAM login against a broker that verifies its signature.

func oauthProperties(handler, options string) client.Properties {
	return client.Properties{
		"bootstrap.servers": "broker:1", "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER",
		handlerClass: handler, jaasConfig: jaas.OAuthModule + " required " + options + ";",
	}
}

// firstMessage returns the token and the extensions that a broker would get.
func firstMessage(t *testing.T, p client.Properties) (string, error) {
	m, err := mechanism(p, nil)
	if err != nil {
		return "", err
	}
	_, message, err := m.Authenticate(t.Context(), "broker:1")
	_, rest, _ := strings.Cut(string(message), "auth=Bearer ")
	return strings.TrimSpace(strings.ReplaceAll(rest, "\x01", " ")), err
}

func TestStrimziGrants(t *testing.T) {
	network := mockhttp.New(t)
	endpoint, trust := network.ServeTLS(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		fmt.Fprintf(w, `{"access_token": "%s:%s/%s", "expires_in": 60}`, user, password, assert.Must(io.ReadAll(r.Body)))
	})
	t.Setenv("OAUTH_CLIENT_ID", "mm")
	at := fmt.Sprintf("oauth.token.endpoint.uri=%q oauth.ssl.truststore.location=%q ", endpoint, trust)
	file := fmt.Sprintf("%q", network.File("f\n"))
	for options, want := range map[string]string{
		at + "oauth.client.secret=s oauth.scope=a oauth.audience=b":            "mm:s/audience=b&grant_type=client_credentials&scope=a",
		at + "oauth.refresh.token.location=" + file:                            ":/client_id=mm&grant_type=refresh_token&refresh_token=f",
		at + "oauth.password.grant.username=u oauth.password.grant.password=p": ":/client_id=mm&grant_type=password&password=p&username=u",
		at + "oauth.client.assertion=a oauth.client.assertion.type=b":          ":/client_assertion=a&client_assertion_type=b&client_id=mm&grant_type=client_credentials",
		"oauth.access.token=t oauth.sasl.extension.pool=p":                     "t pool=p",
		"oauth.access.token.location=" + file:                                  "f",
		"oauth.client.secret=s":                                                "error: oauth.token.endpoint.uri",
	} {
		got, err := firstMessage(t, oauthProperties(strimziHandler, options))
		assert.Result(t, options, got, err, want)
	}
}

func TestUnsecuredToken(t *testing.T) {
	const options = `unsecuredLoginStringClaim_sub=mm unsecuredLoginListClaim_scope="|a|b" unsecuredLoginNumberClaim_n="2"`
	parts := strings.Split(assert.Must(firstMessage(t, oauthProperties("", options))), ".")
	claims := assert.Must(base64.RawURLEncoding.DecodeString(parts[1]))
	if want := regexp.MustCompile(`^{"exp":\d+,"iat":\d+,"n":2,"scope":\["a","b"],"sub":"mm"}$`); !want.Match(claims) || parts[2] != "" {
		t.Errorf("the claims are %s and the signature is %q, want %s and none", claims, parts[2], want)
	}
}

func TestWhatIsLeftToTheClient(t *testing.T) {
	for handler, want := range map[string]string{
		formerHandler: "SASL_SSL", strimziHandler: "SSL", "com.example.Own": "error: cannot run Java classes",
	} {
		p := oauthProperties(handler, "clientId=a clientSecret=b oauth.access.token=t")
		p["sasl.oauthbearer.token.endpoint.url"] = "https://provider.invalid"
		assert.Must(New(nil)(p))
		_, err := p.Options(io.Discard)
		assert.Result(t, handler, p["security.protocol"], err, want)
	}
}
