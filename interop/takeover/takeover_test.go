//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Package takeover starts Gregor on the directories that real Kafka has written, and gives them back.
package takeover

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

type namedSource struct {
	name string
	source
}

func sources() []namedSource {
	one, three := []string{combined}, []string{combined, combined, combined}
	return fixture.Cases([]namedSource{
		{"4.4-killed", source{release: "4.4", roles: one, killed: true}},
		{"3.9-zookeeper-stopped", source{release: "3.9", roles: one, withZooKeeper: true}},
	}, []namedSource{
		{"4.4-stopped", source{release: "4.4", roles: one}},
		{"3.3-stopped", source{release: "3.3", roles: one}},
		{"2.8-zookeeper-killed", source{release: "2.8", roles: one, withZooKeeper: true, killed: true}},
		{"3.9-three-dynamic-killed", source{release: "3.9", roles: three, dynamicQuorum: true, killed: true}},
		{"4.4-dedicated-stopped", source{release: "4.4", roles: []string{controller, broker, broker}}},
		{"3.9-zookeeper-three-stopped", source{release: "3.9", roles: []string{combined, combined, broker}, withZooKeeper: true}},
	}...)
}

func wantText(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s differ: %s", what, fixture.FirstDifference(got, want))
	}
}

func wantOutput(t *testing.T, what string, r fixture.Result, status int, parts ...string) {
	t.Helper()
	t.Logf("%s:\n%s%s", what, r.Out, r.Errs)
	isMissing := func(part string) bool { return !strings.Contains(r.Out+r.Errs, part) }
	if r.Status != status || slices.ContainsFunc(parts, isMissing) {
		t.Errorf("%s ended with status %d, want %d and %q", what, r.Status, status, parts)
	}
}

// wantFacts waits, because a broker may still be loading a coordinator or catching up with the metadata.
func (s *sample) wantFacts(when, want string) {
	s.t.Helper()
	await.Until(s.t, "the facts are the same "+when, func() (bool, string) {
		got := s.facts()
		if got == want {
			return true, ""
		}
		return false, fixture.FirstDifference(got, want)
	})
}

// stableFacts also checks that the sample has arrived, so that equal facts prove something.
func (s *sample) stableFacts() (facts string) {
	s.t.Helper()
	parts := []string{"billing orders 0 1234 noted", "all orders 0 to 2500 has 2500",
		"committed payments 0 to 22 has 10", "producer_byte_rate", "brokers log.retention.bytes", "acl {User:ann"}
	if s.hasUsers() {
		parts = append(parts, "her token sees [orders]")
	}
	await.Until(s.t, "Kafka has the sample", func() (bool, string) {
		facts = s.facts()
		for _, part := range parts {
			if !strings.Contains(facts, part) {
				return false, "they lack " + part + ":\n" + facts
			}
		}
		return true, ""
	})
	return facts
}

func TestTakeOverAndGoBack(t *testing.T) {
	for _, from := range seeds.Shard(t, sources()) {
		t.Run(from.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, from.source)
			c.startKafka()
			s := fill(c)
			facts, first, last := s.stableFacts(), c.nodes[0], c.nodes[len(c.nodes)-1]
			t.Log(strings.Count(facts, "\n")+1, "facts")

			wantOutput(t, "the dry run", c.run(last, "takeover", "check"), 0, "can be taken over")
			wantOutput(t, "a start beside Kafka", c.run(first, "server", "-o", "gregor.kafka.takeover=true"), 1, "is running on")
			if c.killed {
				c.kill()
			} else {
				c.stop()
			}
			checksums := c.checksums()
			wantOutput(t, "a start without the setting", c.run(first, "server"), 1, "gregor.kafka.takeover=true")

			c.startGregor()
			s.wantFacts("after the takeover", facts)
			s.continueWork()
			s.changeAccess()
			c.stop()
			wantText(t, "Kafka's files after the takeover", c.checksums(), checksums)

			wantOutput(t, "going back without consent", c.run(last, "takeover", "undo"), 1,
				"new records in orders: 3", "User:bob", "ann (SCRAM")
			for _, n := range c.nodes {
				c.run(n, "takeover", "undo", "--yes", "--none-finished").Good(t)
			}
			wantText(t, "Kafka's files after going back", c.checksums(), checksums)
			c.startKafka()
			s.wantFacts("after going back", facts)
		})
	}
}

// continueWork commits the transaction that began in Kafka, with the client that began it, and writes with a new producer.
func (s *sample) continueWork() {
	s.t.Helper()
	s.produce(s.till, "payments", 0, 2, 10)
	fixture.Check(s.t, s.till.EndTransaction(s.ctx, kgo.TryCommit))
	s.till.Close()
	s.produce(s.producer(), "orders", 0, 3, 10)
	await.Until(s.t, "the new records are there", func() (bool, string) {
		facts := s.facts()
		return strings.Contains(facts, "committed payments 0 to 32 has 19") &&
			strings.Contains(facts, "all orders 0 to 2503 has 2503"), facts
	})
}

// changeAccess makes changes that going back must list and undo. It waits until every broker has them.
func (s *sample) changeAccess() {
	admin := kadm.NewClient(s.producer()) // The old client remembers that Kafka 3.3 lacks this request.
	assert.Must(admin.AlterUserSCRAMs(s.ctx, nil,
		[]kadm.UpsertSCRAM{{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "another"}}))
	assert.Must(s.admin.CreateACLs(s.ctx, kadm.NewACLs().Deny("User:bob").DenyHosts("*").Topics("payments").
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)))
	s.create("later", 1, nil)
	for seed := range strings.SplitSeq(s.seeds(), ",") {
		await.Match(s.t, func() string {
			return fixture.Tool(s.t, "", fixture.Cache("gregor"), "topic", "list", "-b", seed).Out
		}, "later")
	}
}
