//go:build interop

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// shop is the program Shop.java, with the numbers that it has printed for each step.
type shop struct {
	*fixture.Program
	t     *testing.T
	steps map[string][]int
	// hasShareGroup is false if the first Kafka has only classic groups.
	hasShareGroup bool
	// mayRebalance allows members to lose their partitions.
	mayRebalance bool
}

// shopWriters has the step of the producer for each step of a consumer that must read every record once.
var shopWriters = map[string]string{"classic": "written", "consumer": "written", "copies": "written", "auditor": "committed"}

func openShop(c *cluster) *shop {
	admin := kadm.NewClient(fixture.Connect(c.t, c.seeds()))
	fixture.Check(c.t, assert.Must(admin.CreateTopics(c.t.Context(), 2, -1, nil, "events", "ledger", "copies", "counts")).Error())
	s := &shop{t: c.t, steps: map[string][]int{}, hasShareGroup: c.release == "4.4"}
	args := []string{"Shop", c.seeds(), c.t.TempDir()}
	if c.secured {
		args[1] = c.each(broker, func(n *node) string { return n.secureAddr })
		args = append(args, "security.protocol=SASL_SSL", "ssl.truststore.type=PEM", "ssl.truststore.location="+c.trust,
			"sasl.mechanism=PLAIN", "sasl.jaas.config="+plainLogin)
	}
	if s.hasShareGroup {
		fixture.Tool(c.t, "", fixture.Cache("gregor"), "kafka-configs", "--bootstrap-server", c.seeds(), "--alter",
			"--entity-type", "groups", "--entity-name", "share", "--add-config", "share.auto.offset.reset=earliest").Good(c.t)
	} else {
		args = append(args, "group.protocol=classic")
	}

	java := fixture.JavaWith(fixture.Cache("takeover") + ":" + fixture.Cache("java", "libs", "*"))
	s.Program = fixture.Launch(c.t, "Shop", append(java, args...))
	return s
}

// until reads the program's lines until a condition holds.
func (s *shop) until(what string, holds func() bool) {
	s.t.Helper()
	await.Until(s.t, what, func() (bool, string) {
		for len(s.Lines) > 0 {
			s.note(<-s.Lines)
		}
		counts := map[string]int{}
		for step, numbers := range s.steps {
			counts[step] = len(numbers)
		}
		return holds(), fmt.Sprint(counts, "\n", &s.Stderr)
	})
}

func (s *shop) note(l fixture.Line) {
	switch {
	case l.Error != "":
		s.t.Fatalf("%s\n%s", l.Error, &s.Stderr)
	case l.Step == "share" && slices.Contains(s.steps["confirmed"], l.I):
		s.t.Errorf("the share group got record %d again after it was confirmed", l.I)
	case strings.HasPrefix(l.Step, "revoked") && !s.mayRebalance:
		s.t.Errorf("%d partitions were %s", l.I, l.Step)
	}
	s.steps[l.Step] = append(s.steps[l.Step], l.I)
}

// awaitProgress waits until each consumer has read a record that is written from now on.
func (s *shop) awaitProgress(when string) {
	s.t.Helper()
	s.until("the lines so far", func() bool { return true })
	const margin = 10
	next := map[string]int{"written": len(s.steps["written"]) + margin, "committed": len(s.steps["committed"]) + margin}
	s.until("all clients work "+when, func() bool {
		for reader, writer := range shopWriters {
			if !slices.Contains(s.steps[reader], next[writer]) {
				return false
			}
		}
		return !s.hasShareGroup || slices.ContainsFunc(s.steps["confirmed"], func(i int) bool { return i >= next["written"] })
	})
}

// pause stops the producers, and waits until the consumers have read all committed records. Streams then begins no further transaction.
func (s *shop) pause() (resume func()) {
	s.t.Helper()
	toggle := func() { assert.Must(s.Stdin.Write([]byte{'\n'})) }
	earlier := len(s.steps["paused"])
	toggle()
	s.until("the producers pause", func() bool { return len(s.steps["paused"]) > earlier })
	for reader, writer := range shopWriters {
		s.awaitAll(reader, writer)
	}
	return toggle
}

func (s *shop) awaitAll(reader, writer string) {
	s.t.Helper()
	s.until(reader+" has all records", func() bool { return len(slices.Compact(s.sorted(reader))) >= len(s.steps[writer]) })
}

func (s *shop) sorted(step string) []int { return slices.Sorted(slices.Values(s.steps[step])) }

// wantEverything stops the producers, and compares what they have written with what the consumers have read.
func (s *shop) wantEverything() {
	s.t.Helper()
	fixture.Check(s.t, s.Stdin.Close())
	s.until("the producers have stopped", func() bool { return len(s.steps["stopped"]) == 2 })

	for reader, writer := range shopWriters {
		s.awaitAll(reader, writer)
		read := s.sorted(reader)
		if s.mayRebalance { // A member that has lost its partitions goes back to its last commit.
			read = slices.Compact(read)
		}
		assert.Equal(s.t, "the records of "+reader, read, s.steps[writer])
	}
	if s.hasShareGroup {
		s.awaitAll("share", "written")
	}
}

// groups lists the groups with their kinds, and the ids of the members of all but the Streams group.
func (c *cluster) groups() (lines []string) {
	client := fixture.Connect(c.t, c.seeds())
	defer client.Close()
	for _, g := range assert.Must(kmsg.NewPtrListGroupsRequest().RequestWith(c.t.Context(), client)).Groups {
		lines = append(lines, g.Group+" "+strings.ToLower(g.GroupType))
	}

	admin := kadm.NewClient(client)
	for _, m := range assert.Must(admin.DescribeGroups(c.t.Context(), "classic"))["classic"].Members {
		lines = append(lines, "classic has "+m.MemberID)
	}
	for _, m := range assert.Must(admin.DescribeConsumerGroups(c.t.Context(), "consumer"))["consumer"].Members {
		lines = append(lines, "consumer has "+m.MemberID)
	}
	for _, m := range assert.Must(admin.DescribeShareGroups(c.t.Context(), "share"))["share"].Members {
		lines = append(lines, "share has "+m.MemberID)
	}
	return slices.Sorted(slices.Values(lines))
}

func TestClientsKeepRunning(t *testing.T) {
	t.Parallel()
	c := newCluster(t, source{release: "4.4", roles: []string{combined}})
	c.startKafka()
	s := openShop(c)
	s.awaitProgress("with Kafka")
	groups := c.groups()
	for _, kind := range []string{"classic", "consumer", "share", "streams"} {
		if !slices.Contains(groups, kind+" "+kind) {
			t.Fatalf("Kafka has no group of the kind %s: %v", kind, groups)
		}
	}

	c.kill()
	c.startGregor()
	s.awaitProgress("with Gregor")
	assert.Equal(t, "the groups", c.groups(), groups)
	s.wantEverything()
}
