// SPDX-License-Identifier: Apache-2.0

// Goal: a token decides who a client is, in which groups, and until when; bad tokens are refused as Kafka
// refuses them. Method: real nodes, raw requests, and an issuer on loopback.
package node

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/config"
	"gregor/internal/security/sasl/oauth/oauthtest"
	"gregor/internal/testing/await"
)

func startOAuth(t *testing.T, issuer *oauthtest.Issuer, more ...string) (*Node, string, *syncBuffer) {
	t.Helper()
	return startLogins(t, append(append(issuer.Settings(), "listener.name.clients.sasl.enabled.mechanisms=OAUTHBEARER"), more...)...)
}

func bearerMessage(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" }

// bearer sends a token. The challenge is empty if it is accepted.
func (c *rawClient) bearer(token string) (challenge string, session time.Duration) {
	c.t.Helper()
	c.handshake(1, "OAUTHBEARER")
	resp, ok := c.ask(&kmsg.SASLAuthenticateRequest{
		Version: 2, SASLAuthBytes: []byte(bearerMessage(token)),
	}).(*kmsg.SASLAuthenticateResponse)
	if !ok || resp.ErrorCode != 0 {
		c.t.Fatalf("%+v", resp)
	}
	return string(resp.SASLAuthBytes), time.Duration(resp.SessionLifetimeMillis) * time.Millisecond
}

func TestBadBearerTokens(t *testing.T) {
	t.Parallel()
	issuer := oauthtest.New(t)
	n, addr, log := startOAuth(t, issuer)
	const invalid = `{"status":"invalid_token"}`
	for cause, token := range map[string]string{
		"expired at":      issuer.Token(map[string]any{"exp": 1}),
		"audience is":     issuer.Token(map[string]any{"aud": "mail"}),
		"issuer is":       issuer.Token(map[string]any{"iss": "other"}),
		"is not accepted": "eyJhbGciOiJub25lIn0." + strings.Split(issuer.Token(nil), ".")[1] + ".",
	} {
		for _, next := range []string{"\x01", bearerMessage(issuer.Token(nil))} {
			c := dialRaw(t, addr)
			challenge, _ := c.bearer(token)
			if code, text, _ := c.authenticate(next); challenge != invalid || code != 58 || text != invalid || !c.ended() {
				t.Errorf("%s: %s, then %d %s", cause, challenge, code, text)
			}
		}
		c := dialRaw(t, addr)
		c.bearer(token)
		if c.served() {
			t.Errorf("%s: a client that ignores the challenge is served", cause)
		}
		if text := log.String(); !strings.Contains(text, cause) || strings.Contains(text, strings.Split(token, ".")[1]) {
			t.Errorf("the log lacks %q, or has the token", cause)
		}
	}
	if failed := sumOf(t, n, "failed_authentication_total"); failed != 12 {
		t.Errorf("%v failures were counted", failed)
	}
	if c := dialRaw(t, addr); c.handshake(1, "PLAIN") != 33 || !c.ended() {
		t.Error("a weaker mechanism than the listener's is accepted")
	}
}

func TestSessionEndsWithBearerToken(t *testing.T) {
	t.Parallel()
	issuer := oauthtest.New(t)
	_, addr, _ := startOAuth(t, issuer, "sasl.oauthbearer.clock.skew.seconds=0", "connections.max.reauth.ms=600000")
	var idle, renewing *rawClient
	for lifetime := 100 * time.Millisecond; ; lifetime *= 2 { // until both logins are in time
		token := issuer.Token(map[string]any{"exp": float64(time.Now().Add(lifetime).UnixMilli()) / 1000})
		idle, renewing = dialRaw(t, addr), dialRaw(t, addr)
		idle.bearer(token)
		challenge, session := renewing.bearer(token)
		if session > lifetime || lifetime > 20*time.Second {
			t.Fatalf("a session of %v for a token of %v: %s", session, lifetime, challenge)
		}
		if session > 0 {
			time.Sleep(session + 10*time.Millisecond)
			break
		}
	}
	if idle.served() {
		t.Error("a client is served after its token has expired")
	}
	issuer.Rotate()
	if _, session := renewing.bearer(issuer.Token(nil)); session != 10*time.Minute || !renewing.served() {
		t.Errorf("with a new token and key: a session of %v", session)
	}
}

// The groups of a token count on the broker and on the controller, until the next token replaces them.
func TestBearerTokenGroups(t *testing.T) {
	t.Parallel()
	issuer := oauthtest.New(t)
	n, addr, _ := startOAuth(t, issuer, "gregor.oauthbearer.groups.claim.name=teams",
		"authorizer.class.name="+config.StandardAuthorizer, "super.users=User:ANONYMOUS")
	allow := func(principal string, kind kmsg.ACLResourceType, name string) kmsg.CreateACLsRequestCreation {
		return kmsg.CreateACLsRequestCreation{Principal: principal, Host: "*", ResourceType: kind, ResourceName: name,
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationAll,
			PermissionType: kmsg.ACLPermissionTypeAllow}
	}
	dialRaw(t, n.Addr("PLAINTEXT")).ask(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{
		allow("Role:owner", kmsg.ACLResourceTypeTopic, "orders"), allow("Group:ops", kmsg.ACLResourceTypeUser, "Role:owner"),
	}})
	c := dialRaw(t, addr)
	allowed := func() (describe, create bool) {
		m := c.ask(&kmsg.MetadataRequest{Version: 4, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}).(*kmsg.MetadataResponse)
		r := c.ask(&kmsg.CreateTopicsRequest{Version: 4, ValidateOnly: true, TimeoutMillis: 10_000,
			Topics: []kmsg.CreateTopicsRequestTopic{
				{Topic: "orders", NumPartitions: 1, ReplicationFactor: 1},
			}}).(*kmsg.CreateTopicsResponse)
		return m.Topics[0].ErrorCode != kerr.TopicAuthorizationFailed.Code, r.Topics[0].ErrorCode == 0
	}
	c.bearer(issuer.Token(map[string]any{"teams": []string{"ops", "dev"}}))
	await.True(t, "the group has the role", func() bool { describe, create := allowed(); return describe && create })
	c.bearer(issuer.Token(map[string]any{"teams": []string{"dev", "*"}}))
	if describe, create := allowed(); describe || create {
		t.Errorf("outside the group: describe %v, create %v", describe, create)
	}
}

func TestNodesLogInWithBearerTokens(t *testing.T) {
	t.Parallel()
	issuer := oauthtest.New(t)
	const secret = "sasl.oauthbearer.client.credentials.client.secret="
	v := newVoters(t, 3)
	defer v.close()
	v.more = append(issuer.Settings(), "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.mechanism.inter.broker.protocol=OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url="+issuer.URL+"/token",
		"sasl.oauthbearer.client.credentials.client.id=node", secret+oauthtest.Secret,
		"authorizer.class.name="+config.StandardAuthorizer, "super.users=User:node")
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	v.await("sessions with new tokens", func(n *Node) bool {
		return issuer.Issued.Load() >= 6 && sumOf(t, n, "successful_reauthentication_total") > 0 && inService(n) == 3
	})
	v.kill(2)
	for _, c := range []struct{ setting, want string }{
		{secret + "tweety-wrong", "invalid_client"},
		{"sasl.oauthbearer.jwks.endpoint.url=" + issuer.URL + "/missing", "HTTP status 404"},
		{"sasl.oauthbearer.client.credentials.client.id=other", "super.users"},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		err := v.make(2, c.setting).Start(ctx)
		cancel()
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, "tweety") {
			t.Fatalf("%s: %v, want %q", c.setting, err, c.want)
		}
		v.nodes[2] = nil
	}
}
