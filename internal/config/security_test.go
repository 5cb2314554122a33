// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"gregor/internal/config/jaas"
)

const canary = "tweety-7431"

// A secret is printed by no means, also not as part of something else.
func TestSecretsPrintHidden(t *testing.T) {
	t.Parallel()
	type holder struct {
		Shown  Secret
		hidden Secret
		list   []Secret
	}
	s := NewSecret(canary)
	h := holder{s, s, []Secret{s}}
	var log strings.Builder
	slog.New(slog.NewTextHandler(&log, nil)).Info("x", "secret", s, "holder", h, "pointer", &h)
	slog.New(slog.NewJSONHandler(&log, nil)).Info("x", "secret", s, "holder", h)
	data, err := json.Marshal(map[string]any{"s": s, "h": h})
	if err != nil {
		t.Fatal(err)
	}
	printed := fmt.Sprintf("%v %+v %#v %s %q %x %d|%v %+v %#v|%v", s, s, s, s, s, s, s, h, h, h, &h) + log.String() + string(data)
	for _, form := range []string{canary, fmt.Sprintf("%x", canary)} {
		if strings.Contains(printed, form) {
			t.Errorf("%q is in %s", form, printed)
		}
	}
	if !strings.HasPrefix(printed, "[hidden] [hidden] [hidden]") || s.Reveal() != canary {
		t.Errorf("%s; revealed %q", printed, s.Reveal())
	}
	if !reflect.DeepEqual(s, NewSecret(canary)) || !reflect.DeepEqual(Secret{}, NewSecret("")) {
		t.Error("equal secrets differ")
	}
}

const saslFile = `listeners=PLAINTEXT://:9092,CLIENTS://:9094
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT,NODES:SASL_SSL,CONTROLLER:SASL_PLAINTEXT
inter.broker.listener.name=PLAINTEXT
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin; User:CN=node-1,O=x ;User:admin
allow.everyone.if.no.acl.found=true
sasl.enabled.mechanisms=SCRAM-SHA-512
connections.max.reauth.ms=60000
listener.name.nodes.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.nodes.plain.sasl.jaas.config=` + jaas.PlainModule + ` required username=n1 password="` + canary + `";
listener.name.controller.plain.sasl.jaas.config=` + jaas.PlainModule + ` required username=n1 password="` + canary + `";
listener.name.nodes.scram-sha-256.connections.max.reauth.ms=1000
listener.name.controller.connections.max.reauth.ms=0
sasl.mechanism.controller.protocol=PLAIN
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
`

// Settings with which nobody, or not every node, could log in are refused at the start.
func TestRefusesLoginsThatCannotWork(t *testing.T) {
	t.Parallel()
	const scramLogin = "org.apache.kafka.common.security.scram.ScramLoginModule required username=n1 password=" + canary + ";"
	const base = "listeners=PLAINTEXT://:9092,NODES://:9093\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,NODES:SASL_PLAINTEXT\n"
	const nodes = base + "inter.broker.listener.name=NODES\nsasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512\n"
	const users = "listener.name.nodes.plain.sasl.jaas.config=" + jaas.PlainModule + " required "
	for file, want := range map[string]string{
		base + "inter.broker.listener.name=PLAINTEXT\nsasl.enabled.mechanisms=PLAIN":                                                           "listener NODES offers PLAIN, so listener.name.nodes.plain.sasl.jaas.config must name its users",
		base + "inter.broker.listener.name=PLAINTEXT\nsasl.enabled.mechanisms=OAUTHBEARER":                                                     "offers OAUTHBEARER, so sasl.oauthbearer.jwks.endpoint.url must be set",
		base + "inter.broker.listener.name=PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\n" + users + "user_a=" + canary:                            "[hidden] for configuration listener.name.nodes.plain.sasl.jaas.config: the semicolon at the end is missing",
		base + "inter.broker.listener.name=PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\nlistener.name.nodes.plain.sasl.jaas.config=" + scramLogin: "the login module of PLAIN is",
		nodes: "GSSAPI for configuration sasl.mechanism.inter.broker.protocol",
		nodes + "sasl.mechanism.inter.broker.protocol=PLAIN":         "must be included in sasl.enabled.mechanisms of listener NODES",
		nodes + "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256": "listener.name.nodes.scram-sha-256.sasl.jaas.config must have the username and password of this node",
		nodes + "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\nlistener.name.nodes.scram-sha-256.sasl.jaas.config=" + scramLogin +
			"\nnode.id=1\ncontroller.quorum.voters=1@a:9093,2@b:9093": "several controllers cannot authenticate at each other with it",
		nodes + "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\nlistener.name.nodes.scram-sha-256.sasl.jaas.config=" + scramLogin +
			"\ncontroller.quorum.bootstrap.servers=a:9093\nsuper.users=User:n2\nauthorizer.class.name=" + StandardAuthorizer: "node 1 is User:n1 at the controllers' listener NODES (listener.name.nodes.scram-sha-256.sasl.jaas.config), which must be a super user",
	} {
		_, err := load(t, file+"\n", Options{})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), canary) {
			t.Errorf("%s\n%v\nwant %s", file, err, want)
		}
	}
	mustLoad(t, nodes+"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\nlistener.name.nodes.scram-sha-256.sasl.jaas.config="+scramLogin+"\n", Options{})
}

func TestReadsSecurity(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, saslFile, Options{})
	got := s.Broker().Security
	login, err := jaas.Parse(jaas.PlainModule + ` required username=n1 password="` + canary + `";`)
	if err != nil {
		t.Fatal(err)
	}
	want := Security{
		Authorizer: true, SuperUsers: []string{"User:admin", "User:CN=node-1,O=x"}, AllowIfNoACL: true,
		SASL: map[string]SASL{
			"NODES": {
				Mechanisms: []string{Plain, ScramSHA256},
				Logins:     map[string]jaas.Login{Plain: login},
				MaxSession: map[string]time.Duration{
					Plain: time.Minute, ScramSHA256: time.Second,
					ScramSHA512: time.Minute, OAuthBearer: time.Minute, GSSAPI: time.Minute,
				},
			},
			"CONTROLLER": {Mechanisms: []string{ScramSHA512}, Logins: map[string]jaas.Login{Plain: login}, MaxSession: map[string]time.Duration{}},
		},
		InterBrokerMechanism: ScramSHA512, ControllerMechanism: Plain,
		MaxReceiveBytes: 512 << 10, FailureDelay: 100 * time.Millisecond,
		Tokens: DelegationTokens{Lifetime: 24 * time.Hour, MaxLifetime: 7 * 24 * time.Hour, ExpiryCheck: time.Hour},
	}
	for name, l := range got.SASL {
		l.OAuth, l.Kerberos = OAuth{}, Kerberos{} // see TestMechanismSettings
		got.SASL[name] = l
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if len(s.Warnings()) > 0 {
		t.Errorf("warnings: %v", s.Warnings())
	}
	for _, d := range s.DescribeBroker() {
		if strings.Contains(fmt.Sprint(d), canary) {
			t.Errorf("described: %+v", d)
		}
		if strings.HasSuffix(d.Name, "jaas.config") && d.Name != "sasl.jaas.config" && (!d.Sensitive || !d.Null || len(d.Synonyms) != 1) {
			t.Errorf("%+v", d)
		}
	}
	if text := fmt.Sprint(s.Explain(), *s.Broker()); strings.Contains(text, canary) {
		t.Error("the secret is printed by explain, or with the broker's view")
	}
}
