//go:build interop

// SPDX-License-Identifier: Apache-2.0

package security

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"gregor/internal/security/certs/certstest"
	"gregor/interop/fixture"
)

const (
	krb5Module  = "com.sun.security.auth.module.Krb5LoginModule"
	oauthModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
	// loginSecret is the password of all users and the secret of all OAuth clients.
	loginSecret = "canary-5150"
)

// providers are a certificate authority, a KDC and an OpenID provider on loopback. Their files are
// ca.pem, and <name>.pem and <name>.keytab for alice and for the nodes.
type providers struct {
	*fixture.Folder
	issuer string // URL
	token  string // of alice
}

// startProviders also sets the environment by which the test's processes find them.
func startProviders(t *testing.T) *providers {
	p := &providers{Folder: fixture.NewFolder(t)}
	ca := certstest.New(t, "Interop CA")
	ca.Files(t, p.Dir, "node")
	ca.Files(t, p.Dir, "alice")
	fixture.StartKDC(p.Folder)
	p.startIssuer()
	t.Setenv("no_proxy", "127.0.0.1")
	t.Setenv("JAVA_TOOL_OPTIONS", fmt.Sprintf("-Djava.security.krb5.conf=%s -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=%s/token,%[2]s/jwks", p.File("krb5.conf"), p.issuer))
	return p
}

func (p *providers) startIssuer() {
	addr := fixture.FreeAddr(p.T)
	p.issuer = "http://" + addr
	fixture.Serve(p.T, addr, "node", fixture.Cache("issuer", "issuer.js"), addr, loginSecret, p.File("alice.pem"))
	resp, err := http.PostForm("http://alice:"+loginSecret+"@"+addr+"/token", url.Values{"grant_type": {"client_credentials"}})
	if err != nil {
		p.T.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var body map[string]any
	err = json.NewDecoder(resp.Body).Decode(&body)
	p.token, _ = body["access_token"].(string)
	if p.token == "" {
		p.T.Fatal(body, err)
	}
}

func (p *providers) keytabLogin(file, principal string) string {
	return fmt.Sprintf(`%s required useKeyTab=true storeKey=true keyTab="%s" principal="%s@GREGOR.TEST";`, krb5Module, p.File(file+".keytab"), principal)
}

// brokerSettings are the same for Gregor and for Kafka. The listeners' names are in lower case.
func (p *providers) brokerSettings(listeners ...string) []string {
	settings := []string{
		"sasl.kerberos.service.name=kafka", "sasl.oauthbearer.jwks.endpoint.url=" + p.issuer + "/jwks",
		"sasl.oauthbearer.expected.issuer=" + p.issuer, "sasl.oauthbearer.expected.audience=kafka",
	}
	for _, l := range listeners {
		prefix := "listener.name." + l + "."
		settings = append(settings, prefix+"gssapi.sasl.jaas.config="+p.keytabLogin("node", "kafka/localhost"),
			prefix+"plain.sasl.jaas.config="+plainModule+` required user_alice="`+loginSecret+`";`,
			prefix+"oauthbearer.sasl.jaas.config="+oauthModule+" required;",
			prefix+"oauthbearer.sasl.server.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler")
	}
	return settings
}

func (p *providers) oauthClient(id string) []string {
	return []string{
		"sasl.oauthbearer.token.endpoint.url=" + p.issuer + "/token",
		"sasl.oauthbearer.client.credentials.client.id=" + id, "sasl.oauthbearer.client.credentials.client.secret=" + loginSecret,
	}
}
