// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/audit"
)

func auditSummary(t *testing.T, line string) string {
	t.Helper()
	var r audit.Record
	if err := json.Unmarshal([]byte(line), &r); err != nil || r.Host != "127.0.0.1" || r.Count < 1 {
		t.Fatalf("%s: %v", line, err)
	}
	if r.Request == audit.Login {
		r.Detail, _, _ = strings.Cut(r.Detail, ":")
	}
	text := fmt.Sprintln(r.Node, r.Principal, r.Request, r.Operation, r.ResourceType, r.Resource, r.Detail, r.Outcome)
	return strings.Join(strings.Fields(text), " ")
}

// awaitAudit consumes until each of want was the beginning of a record's summary.
func awaitAudit(t *testing.T, c *kgo.Client, want ...string) {
	t.Helper()
	want = slices.Clone(want)
	for ctx := within(t, 2*time.Minute); len(want) > 0; {
		if ctx.Err() != nil {
			t.Fatalf("the topic lacks %q", want)
		}
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			got := auditSummary(t, string(r.Value))
			want = slices.DeleteFunc(want, func(w string) bool { return strings.HasPrefix(got, w) })
		})
	}
}

// Goal: file and topic have the changes, denials and failed logins, and nothing about allowed traffic
// or filtered lists.
func TestAuditLog(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "audit.log")
	b := Start(t, Secure(), Override("gregor.audit.file="+file), Override("gregor.audit.topic=audit"))
	ctx := within(t, 2*time.Minute)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	b.Topic("orders", 1, "retention.ms=123456789")
	b.Topic("hidden", 1)
	root, ann := b.User("admin", kgo.AllowAutoTopicCreation()), b.User("ann")
	entry := kadm.NewACLs().Allow("User:ann").AllowHosts("*").Topics("orders").
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite)
	must(kadm.NewClient(root).CreateACLs(ctx, entry))
	must(root.ProduceSync(ctx, &kgo.Record{Topic: "auto"}).First())
	must(ann.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).First())
	must(ann.Request(ctx, &kmsg.MetadataRequest{IncludeTopicAuthorizedOperations: true}))
	must(kadm.NewClient(ann).ListGroups(ctx))
	must(ann.Request(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("absent")}}}))
	must(kadm.NewClient(ann).DeleteTopics(ctx, "orders"))
	consumer := b.User("ann", kgo.ConsumeTopics("orders"))
	if err := consumer.PollFetches(ctx).Err(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatal(err)
	}
	wrong, err := b.core.User(ctx, "admin")
	if err != nil {
		t.Fatal(err)
	}
	wrong.User, wrong.Password = "ann", "wrong"
	if err := client(t, b, wrong.Options()...).Ping(ctx); err == nil {
		t.Fatal("a wrong password is accepted")
	}
	entry = kadm.NewACLs().Allow("User:bob").AllowHosts("*").Groups("g").
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead)
	must(kadm.NewClient(root).CreateACLs(ctx, entry))
	must(kadm.NewClient(root).DeleteACLs(ctx, entry))
	consumer.Close()
	want := []string{
		"1 Login SCRAM-SHA-512 denied",
		"1 User:admin AlterUserSCRAMCredentials Alter user ann add SCRAM-SHA-512 succeeded",
		"1 User:admin CreateACLs Alter group g allow User:bob from * to read (prefixed) succeeded",
		"1 User:admin CreateACLs Alter topic orders allow User:ann from * to write (literal) succeeded",
		"1 User:admin CreateTopics Create topic hidden succeeded",
		"1 User:admin CreateTopics Create topic orders set retention.ms succeeded",
		"1 User:admin DeleteACLs Alter group g allow User:bob from * to read (prefixed) succeeded",
		"1 User:admin DeleteACLs Alter group g filter: allow User:bob from * to read (prefixed) succeeded",
		"1 User:admin Metadata Create topic auto succeeded",
		"1 User:ann DeleteTopics Delete topic orders denied",
		"1 User:ann Fetch Read topic orders denied",
		"1 User:ann Metadata Describe topic absent denied",
	}
	b.Restart() // writes the denials that are still being counted
	text, err := os.ReadFile(file)
	must(nil, err)
	got := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		got[auditSummary(t, line)] = true
	}
	if got := slices.Sorted(maps.Keys(got)); !slices.Equal(got, want) {
		t.Fatalf("the file has\n%s", strings.Join(got, "\n"))
	}
	awaitAudit(t, b.User("admin", kgo.ConsumeTopics("audit")), want...)
}

// Goal: all brokers write to the one topic, also after its leader has stopped.
func TestAuditTopicInCluster(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, Override("gregor.audit.topic=audit"))
	ctx := within(t, 2*time.Minute)
	running := slices.Clone(c.Brokers())
	for round := range 2 {
		var want []string
		for _, b := range running {
			name := fmt.Sprintf("t%d-%d", round, b.ID())
			req := &kmsg.CreateTopicsRequest{
				TimeoutMillis: 30_000,
				Topics:        []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}},
			}
			if _, err := client(t, b).SeedBrokers()[0].RetriableRequest(ctx, req); err != nil {
				t.Fatal(err)
			}
			want = append(want, fmt.Sprintf("%d User:ANONYMOUS CreateTopics Create topic %s", b.ID(), name))
		}
		leader := c.Leader("audit", 0)
		consumer, err := kgo.NewClient(
			kgo.SeedBrokers(running[0].Addr()),
			kgo.ConsumeTopics("audit"),
			kgo.MetadataMinAge(50*time.Millisecond),
		)
		if err != nil {
			t.Fatal(err)
		}
		awaitAudit(t, consumer, want...)
		consumer.Close()
		if round == 0 {
			leader.Stop()
			running = slices.DeleteFunc(running, func(b *Broker) bool { return b == leader })
		}
	}
}
