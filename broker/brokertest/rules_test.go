// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
)

// teams gives user ann@shop the topics that begin with "shop.". Each rule panics at the name "panic".
type teams struct{}

func panicAt(name string) {
	if strings.HasSuffix(name, "panic") {
		panic(name)
	}
}

func (teams) BuildPrincipal(c broker.Connection) (string, error) {
	panicAt(c.Principal)
	_, team, ok := strings.Cut(c.Principal, "@")
	switch {
	case c.Principal == "User:banned":
		return "", errors.New("banned")
	case c.Principal == "User:empty":
		return "", nil
	case ok && c.TLS != nil && c.Mechanism == "SCRAM-SHA-512":
		return "Team:" + team, nil
	case c.Listener == "PLAINTEXT" && c.Host == "127.0.0.1" && c.Principal == "User:ANONYMOUS":
		return "Team:local", nil
	}
	return c.Principal, nil
}

func (teams) Authorize(a broker.Action) bool {
	panicAt(a.Resource)
	team, ok := strings.CutPrefix(a.Principal, "Team:")
	return a.AllowedByACLs || (ok && a.ResourceType == broker.ResourceTopic && (a.Resource == "" ||
		strings.HasPrefix(a.Resource, team+".")))
}

func (teams) ValidateTopic(t broker.NewTopic) error {
	panicAt(t.Name)
	if !t.Internal && t.Partitions > 2 {
		return fmt.Errorf("%d partitions of %d replicas are too many", len(t.Replicas), t.ReplicationFactor)
	}
	return nil
}

func (teams) ValidateConfigs(c broker.ConfigChange) error {
	if c.ResourceType == "topic" && (c.Set["retention.ms"] == "-1" || len(c.Deleted) > 0) {
		return errors.New("retention must stay limited")
	}
	return nil
}

func (teams) ClientQuota(q broker.QuotaRequest) broker.Quota {
	panicAt(q.ClientID)
	if q.Key == "controller_mutation_rate" && strings.HasPrefix(q.ClientID, "batch-") {
		return broker.Quota{Limit: 0.001, ClientID: "batch"}
	}
	return q.Configured
}

// wantCreation creates a topic, and returns the message of the response.
func wantCreation(t *testing.T, c *kgo.Client, want error, topic string, partitions int32, retention string) string {
	t.Helper()
	req := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic:             topic,
		NumPartitions:     partitions,
		ReplicationFactor: -1,
		Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: &retention}},
	}}}
	resp, err := req.RequestWith(within(t, time.Minute), c.SeedBrokers()[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); !errors.Is(err, want) {
		t.Fatalf("create %s: %v, want %v", topic, err, want)
	}
	if m := resp.Topics[0].ErrorMessage; m != nil {
		return *m
	}
	return ""
}

func TestCustomPrincipalsAndAuthorizer(t *testing.T) {
	t.Parallel()
	rules := Rules(broker.Rules{PrincipalBuilder: teams{}, Authorizer: teams{}})
	b, ctx := Start(t, Secure(), rules, Override("connection.failed.authentication.delay.ms=0")), within(t, 2*time.Minute)
	ann := b.User("ann@shop")
	wantCreation(t, ann, nil, "shop.orders", 1, "-1")
	wantCreation(t, ann, kerr.TopicAuthorizationFailed, "bank.loans", 1, "-1")
	wantCreation(t, ann, kerr.TopicAuthorizationFailed, "shop.panic", 1, "-1")
	if err := ann.ProduceSync(ctx, &kgo.Record{Topic: "shop.orders"}).FirstErr(); err != nil {
		t.Error(err)
	}
	entry := kadm.NewACLs().Allow("Team:shop").AllowHosts("*").Topics("bank.loans").
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpCreate)
	if _, err := kadm.NewClient(b.User("admin")).CreateACLs(ctx, entry); err != nil {
		t.Fatal(err)
	}
	wantCreation(t, ann, nil, "bank.loans", 1, "-1")
	for _, name := range []string{"banned", "empty", "panic"} {
		if err := b.User(name).Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%s: %v", name, err)
		}
	}

	// Without any setting, the authorizer turns access control on.
	local := client(t, Start(t, rules))
	wantCreation(t, local, nil, "local.notes", 1, "-1")
	wantCreation(t, local, kerr.TopicAuthorizationFailed, "shop.orders", 1, "-1")
}

func TestCustomPolicies(t *testing.T) {
	t.Parallel()
	b := Start(t, Override("num.partitions=3"), Rules(broker.Rules{CreateTopicPolicy: teams{}, AlterConfigPolicy: teams{}}))
	ctx := within(t, 2*time.Minute)
	c := client(t, b)
	if told := wantCreation(t, c, kerr.PolicyViolation, "t", -1, "1000"); told != "3 partitions of 1 replicas are too many" {
		t.Errorf("the client is told %q", told)
	}
	wantCreation(t, c, kerr.PolicyViolation, "t", 1, "-1")
	wantCreation(t, c, kerr.PolicyViolation, "panic", 1, "1000")
	wantCreation(t, c, nil, "t", 2, "1000")
	wantCreation(t, c, nil, "__consumer_offsets", 3, "1000")
	admin := kadm.NewClient(c)
	for value, want := range map[string]error{"2000": nil, "-1": kerr.PolicyViolation, "soon": kerr.InvalidConfig} {
		changes := []kadm.AlterConfig{{Name: "retention.ms", Value: &value}}
		if r, err := admin.AlterTopicConfigs(ctx, changes, "t"); err != nil || !errors.Is(r[0].Err, want) {
			t.Errorf("retention.ms=%s: %v, %v", value, r, err)
		}
	}
	if r, err := admin.AlterTopicConfigsState(ctx, nil, "t"); err != nil || !errors.Is(r[0].Err, kerr.PolicyViolation) {
		t.Errorf("removal by the older request: %v, %v", r, err)
	}
}

// Goal: clients share a quota that only the callback knows, and others have none.
func TestCustomQuotas(t *testing.T) {
	t.Parallel()
	b := Start(t, Rules(broker.Rules{QuotaCallback: teams{}}))
	wantCreation(t, client(t, b, kgo.ClientID("batch-1")), nil, "a", 2, "-1")
	wantCreation(t, client(t, b, kgo.ClientID("batch-2")), kerr.ThrottlingQuotaExceeded, "b", 1, "-1")
	wantCreation(t, client(t, b, kgo.ClientID("panic")), nil, "b", 1, "-1")
	if err := client(t, b).ProduceSync(within(t, time.Minute), &kgo.Record{Topic: "b"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	read(t, b, "b", 1)
}
