//go:build interop

// SPDX-License-Identifier: Apache-2.0

package interop

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"testing"

	"gregor/internal/security/certs/certstest"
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
	*stores
	issuer string // URL
	token  string // of alice
}

// startProviders also sets the environment by which the test's processes find them.
func startProviders(t *testing.T) *providers {
	p := &providers{stores: &stores{t, t.TempDir()}}
	ca := certstest.New(t, "Interop CA")
	ca.Files(t, p.dir, "node")
	ca.Files(t, p.dir, "alice")
	p.startKDC()
	p.startIssuer()
	t.Setenv("no_proxy", "127.0.0.1")
	t.Setenv("JAVA_TOOL_OPTIONS", fmt.Sprintf("-Djava.security.krb5.conf=%s -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=%s/token,%[2]s/jwks", p.file("krb5.conf"), p.issuer))
	return p
}

func (p *providers) startKDC() {
	t, addr := p.t, freeAddr()
	p.write("krb5.conf", `[libdefaults]
default_realm = GREGOR.TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
qualify_shortname = ""
udp_preference_limit = 1
[realms]
GREGOR.TEST = {
  kdc = `+addr+`
}
[domain_realm]
localhost = GREGOR.TEST
`)
	p.write("kdc.conf", fmt.Sprintf(`[realms]
GREGOR.TEST = {
  kdc_listen = %[1]s
  kdc_tcp_listen = %[1]s
  database_name = %[2]s/principals
  key_stash_file = %[2]s/stash
  default_principal_flags = +preauth
}
[logging]
default = FILE:%[2]s/kdc.log
`, addr, p.dir))
	t.Setenv("KRB5_CONFIG", p.file("krb5.conf"))
	t.Setenv("KRB5_KDC_PROFILE", p.file("kdc.conf"))
	t.Setenv("KRB5CCNAME", "FILE:"+p.file("tickets"))
	tool(t, "", "kdb5_util", "create", "-s", "-P", "master").good(t)
	for file, principal := range map[string]string{"node": "kafka/localhost", "alice": "alice"} {
		p.kadmin(t, "addprinc", "-randkey", principal)
		p.kadmin(t, "ktadd", "-k", p.file(file+".keytab"), principal)
	}
	p.serve(addr, "krb5kdc", "-n")
	tool(t, "", "kinit", "-k", "-t", p.file("alice.keytab"), "alice").good(t)
}

func (p *providers) kadmin(t *testing.T, args ...string) {
	t.Helper()
	tool(t, "", "kadmin.local", append([]string{"-p", "admin"}, args...)...).good(t)
}

func (p *providers) startIssuer() {
	addr := freeAddr()
	p.issuer = "http://" + addr
	p.serve(addr, "node", cache("issuer", "issuer.js"), addr, loginSecret, p.file("alice.pem"))
	resp, err := http.PostForm("http://alice:"+loginSecret+"@"+addr+"/token", url.Values{"grant_type": {"client_credentials"}})
	if err != nil {
		p.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var body map[string]any
	err = json.NewDecoder(resp.Body).Decode(&body)
	p.token, _ = body["access_token"].(string)
	if p.token == "" {
		p.t.Fatal(body, err)
	}
}

// serve runs a server until the test ends, and waits until it listens.
func (p *providers) serve(addr, program string, args ...string) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = p.t.Output()
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	eventually(p.t, program+" listens", func() (bool, string) {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			err = c.Close()
		}
		return err == nil, fmt.Sprint(err)
	})
}

func (p *providers) keytabLogin(file, principal string) string {
	return fmt.Sprintf(`%s required useKeyTab=true storeKey=true keyTab="%s" principal="%s@GREGOR.TEST";`, krb5Module, p.file(file+".keytab"), principal)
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
