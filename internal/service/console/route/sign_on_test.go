// SPDX-License-Identifier: Apache-2.0

package route

import (
	"context"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/service"
)

// groupCluster takes a token for the number of the user's groups.
type groupCluster struct{ fakeCluster }

func (groupCluster) Login(_ context.Context, with service.Credentials) (service.Identity, error) {
	var count int
	_, err := fmt.Sscan(with.Token, &count)
	p := service.Identity{Principal: "User:ann"}
	for i := range count {
		p.Groups = append(p.Groups, fmt.Sprintf("%.18x", sha256.Sum256(fmt.Append(nil, i))))
	}
	return p, err
}

func TestSessionWithManyGroups(t *testing.T) {
	count := Read("groups", "nothing", func(c *Call, _ None) (int, error) { return len(c.Identity.Groups), nil })
	b := open(t, &fakeNode{}, areaOf(count))
	b.server.env.Cluster = groupCluster{fakeCluster{logins: true}}
	for _, groups := range []string{"76", "1000", "200", "1"} {
		b.expect(200, "login", `{"token":"`+groups+`"}`, "")
		b.expect(200, "groups", `{}`, groups)
		for name, value := range b.cookies {
			if len(name)+len(value) > 4096 {
				t.Errorf("%s groups: browsers drop the cookie %s of %d bytes", groups, name, len(value))
			}
		}
	}
	b.expect(200, "login", `{"token":"1000"}`, "")
	b.cookies["session-1"], b.cookies["session-2"] = b.cookies["session-2"], b.cookies["session-1"]
	b.expect(401, "groups", `{}`, "")
	b.expect(503, "logout", `{}`, "")
	if left := b.cookies["session-1"]; left != "" {
		t.Errorf("a logout leaves a cookie of %d bytes", len(left))
	}
}

// oauthNode has a listener with OAUTHBEARER.
type oauthNode struct {
	fakeNode
	settings *config.Settings
}

func (n *oauthNode) Settings() *config.Settings { return n.settings }

func (n *oauthNode) ClientListeners() []config.Listener { return n.settings.Broker().Listeners }

// The provider has a private authority, and accepts one way in which a client names itself.
func TestSignOnAtStrictProviders(t *testing.T) {
	for _, c := range []struct{ name, secret, methods, credentials, tokens string }{
		{"Basic", "s", `"client_secret_post","client_secret_basic"`, "header console:s, form :", `"access_token":"valid"`},
		{"a secret in the form", "s", `"client_secret_post"`, "header :, form console:s", `"access_token":"valid"`},
		{"opaque access tokens", "", "", "header :, form console:", `"access_token":"opaque","id_token":"valid"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			provider := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet {
					fmt.Fprintf(w, `{"issuer":"%s","authorization_endpoint":"%[1]s/login","token_endpoint":"%[1]s/token",`+
						`"token_endpoint_auth_methods_supported":[%s]}`, "https://"+r.Host, c.methods)
					return
				}
				id, secret, _ := r.BasicAuth()
				got := fmt.Sprintf("header %s:%s, form %s:%s", id, secret, r.FormValue("client_id"), r.FormValue("client_secret"))
				if got != c.credentials {
					t.Errorf("the provider gets %q, want %q", got, c.credentials)
				}
				fmt.Fprint(w, "{"+c.tokens+"}")
			}))
			defer provider.Close()
			authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: provider.Certificate().Raw})
			b := open(t, trustingNode(t, provider.URL, string(authority)), areaOf(whoAmI))
			b.server.config.OIDC = OIDC{Issuer: provider.URL, ClientID: "console", ClientSecret: c.secret, Audience: "kafka"}
			location, err := url.Parse(b.send(b.request(http.MethodGet, "/oidc/start", "")).Header().Get("Location"))
			if err != nil || location.Query().Get("scope") != "openid read" || location.Query().Get("audience") != "kafka" {
				t.Fatalf("the browser is sent to %v (%v), want the provider with the brokers' scope and audience", location, err)
			}
			b.send(b.request(http.MethodGet, "/oidc/callback?code=c&state="+location.Query().Get("state"), ""))
			b.expect(200, "who", `{}`, "User:holder")
		})
	}
}

func trustingNode(t *testing.T, provider, authority string) *oauthNode {
	settings, err := config.Load(config.Options{Overrides: []string{
		"listeners=SASL_PLAINTEXT://127.0.0.1:1", "security.inter.broker.protocol=SASL_PLAINTEXT", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.mechanism.inter.broker.protocol=OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url=file:///token",
		"sasl.oauthbearer.jwks.endpoint.url=" + provider, "sasl.oauthbearer.expected.issuer=i", "sasl.oauthbearer.expected.audience=kafka",
		"gregor.oauthbearer.required.scopes=read",
		"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule " +
			`required ssl.truststore.certificates="` + strings.ReplaceAll(authority, "\n", " ") + `";`,
	}})
	if err != nil {
		t.Fatal(err)
	}
	return &oauthNode{settings: settings}
}

func TestDownloadEndsWithTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := Download("slow", "nothing", func(c *Call, _ None, _ io.Writer) error {
			select {
			case <-c.Ctx.Done():
			case <-time.After(time.Hour):
			}
			return nil
		})
		node := &fakeNode{}
		b := open(t, node, areaOf(slow))
		b.expect(200, "login", annsLogin, "")
		time.AfterFunc(time.Minute, func() { node.passwordChanges.Add(1) })
		b.expect(401, "slow", `{}`, "The session has ended")
	})
}
