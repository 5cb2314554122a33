// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/config/jaas"
)

const mechanismsFile = `listeners=PLAINTEXT://:9092,A://:9093,B://:9094
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,A:SASL_PLAINTEXT,B:SASL_PLAINTEXT
inter.broker.listener.name=PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url=file:/keys
sasl.oauthbearer.expected.issuer=all
sasl.oauthbearer.expected.audience=all
listener.name.a.sasl.enabled.mechanisms=OAUTHBEARER,GSSAPI
listener.name.a.sasl.oauthbearer.expected.audience=listener
listener.name.a.sasl.oauthbearer.expected.issuer=listener
listener.name.a.oauthbearer.sasl.oauthbearer.expected.issuer=mechanism
listener.name.b.oauthbearer.sasl.oauthbearer.client.credentials.client.secret=` + canary + `
listener.name.a.oauthbearer.sasl.jaas.config=` + jaas.OAuthModule + ` required clientId=n1 clientSecret=` + canary + `;
listener.name.a.gssapi.sasl.jaas.config=` + jaas.Krb5Module + ` required useKeyTab=true keyTab="/keytab" principal="kafka/host@HOME";
`

func TestMechanismSettings(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, mechanismsFile, Options{})
	for listener, want := range map[string]string{"A": "mechanism [listener] /keytab", "B": "all [all] "} {
		l := s.Broker().Security.SASL[listener]
		if got := fmt.Sprintf("%s %s %s", l.OAuth.Validation.Issuer, l.OAuth.Validation.Audiences, l.Kerberos.Keytab); got != want ||
			l.OAuth.Request.ClientSecret.Reveal() != canary {
			t.Errorf("listener %s: %q, want %q and the secret", listener, got, want)
		}
	}
	if len(s.Warnings()) > 0 || strings.Contains(fmt.Sprint(s.Explain(), s.DescribeBroker(), *s.Broker()), canary) {
		t.Errorf("the secret is printed, or there are warnings: %v", s.Warnings())
	}
	mustLoad(t, mechanismsFile, Options{Overrides: []string{"sasl.oauthbearer.expected.issuer=", "sasl.oauthbearer.allow.unverified.issuer=true"}})
}

func TestRefusesIncompleteMechanisms(t *testing.T) {
	t.Parallel()
	const nodes = "inter.broker.listener.name=B sasl.mechanism.inter.broker.protocol=OAUTHBEARER"
	for _, c := range []struct{ overrides, want string }{
		{"sasl.oauthbearer.expected.issuer=", "expected.issuer must be set"},
		{"sasl.oauthbearer.expected.audience=", "expected.audience must be set"},
		{"sasl.oauthbearer.jwks.endpoint.url=/keys", "must be a URL"},
		{"sasl.oauthbearer.jwks.endpoint.url=https://a:" + canary + "@host.invalid", "must not contain"},
		{"listener.name.a.oauthbearer.sasl.oauthbearer.clock.skew.seconds=x", "clock.skew.seconds"},
		{"listener.name.a.oauthbearer.sasl.server.callback.handler.class=my.Handler", "cannot run Java classes"},
		{"sasl.kerberos.principal.to.local.rules=RULE:x", "is invalid"},
		{"sasl.enabled.mechanisms=NTLM", "is not one of"},
		{"inter.broker.listener.name=A", "sasl.kerberos.service.name must be set"},
		{nodes, "token.endpoint.url must be set"},
		{nodes + " sasl.oauthbearer.token.endpoint.url=https://host.invalid", "client.id and"},
	} {
		_, err := load(t, mechanismsFile, Options{Overrides: strings.Fields(c.overrides)})
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, canary) {
			t.Errorf("%s: %v, want %q", c.overrides, err, c.want)
		}
	}
}
