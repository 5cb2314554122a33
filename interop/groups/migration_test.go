//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// These members only own partitions. Like fixture.Java and fixture.Franz, they take the argument locks=FOLDER.
var (
	librdkafka = fixture.Client{Name: "librdkafka", Argv: fixture.Python("owner.py")}
	sarama     = fixture.Client{Name: "sarama", Argv: []string{fixture.Cache("go", "sticky")}}
)

// mixedGroup has members that lock their partitions in a folder. A member that gets a partition before the former owner has
// finished giving it up ends with an error, so the check does not depend on when the test sees their output.
type mixedGroup struct {
	t       *testing.T
	cl      *kgo.Client
	id      string
	args    []string
	members []*fixture.Member
}

func (g *mixedGroup) join(c fixture.Client, strategy string) {
	g.members = append(g.members, c.Join(g.t, append(slices.Clone(g.args), "strategy="+strategy)...))
}

// replaceOldest restarts a member with another strategy. The new process does not wait for the rebalance that the old one causes.
func (g *mixedGroup) replaceOldest(c fixture.Client, strategy string) {
	g.t.Helper()
	old := g.members[0]
	g.members = g.members[1:]
	g.join(c, strategy)
	assert.NoError(g.t, old.Stdin.Close())
	if err := old.Wait(); err != nil {
		g.t.Fatalf("%s: %v\n%s", old.Name, err, &old.Stderr)
	}
}

// settle waits until each partition has an owner and each member a partition, in a stable group of that type.
func (g *mixedGroup) settle(groupType string) {
	g.t.Helper()
	await.Until(g.t, "a stable group of the type "+groupType, func() (bool, string) {
		balanced, state := fixture.Balanced(g.members, fixture.Partitions)
		if slices.ContainsFunc(g.members, (*fixture.Member).Ended) {
			g.t.Fatal(state)
		}
		resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(g.t.Context(), g.cl)
		if err != nil {
			return false, err.Error()
		}
		stable := slices.ContainsFunc(resp.Groups, func(listed kmsg.ListGroupsResponseGroup) bool {
			return listed.Group == g.id && listed.GroupType == groupType && listed.GroupState == "Stable"
		})
		return balanced && stable, fmt.Sprint(state, resp.Groups)
	})
}

// hasUserData tells whether an assignment of the classic group has user data, for which Kafka would refuse the change.
func (g *mixedGroup) hasUserData() bool {
	return slices.ContainsFunc(groupRecord(g.t, g.id).Members, func(m kmsg.GroupMetadataValueMember) bool {
		var a kmsg.ConsumerMemberAssignment
		return a.ReadFrom(m.Assignment) == nil && len(a.UserData) > 0
	})
}

// TestStickyGroupsChangeTheirProtocol restarts the members of a group one by one with the consumer protocol, and then with their
// former assignor. No partition ever has two owners.
func TestStickyGroupsChangeTheirProtocol(t *testing.T) {
	t.Parallel()
	fixture.OwnCluster(t, 1, "group.consumer.min.heartbeat.interval.ms=500", "group.consumer.heartbeat.interval.ms=500")
	for _, c := range []struct {
		name, strategy string
		clients        []fixture.Client // The first becomes the leader, which writes the assignments.
		long           bool
	}{
		{"librdkafka", "cooperative", []fixture.Client{librdkafka, librdkafka, librdkafka}, false},
		{"three libraries", "cooperative", []fixture.Client{librdkafka, fixture.Java, fixture.Franz}, true},
		{"sarama", "sticky", []fixture.Client{sarama, sarama, sarama}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.long {
				fixture.LongFormOnly(t)
			}
			t.Parallel()
			g := &mixedGroup{t: t, cl: fixture.Connect(t, fixture.Bootstrap(t)), id: fixture.Name(t, "g")}
			g.args = []string{"topic=" + fixture.NewTopic(t, ""), "group=" + g.id, "locks=" + t.TempDir(), "session=45000"}
			for _, client := range c.clients {
				g.join(client, c.strategy)
				g.settle("classic")
			}
			assert.Equal(t, "an assignment has user data", g.hasUserData(), true)

			for _, client := range []fixture.Client{librdkafka, fixture.Franz, librdkafka} {
				g.replaceOldest(client, "consumer")
				g.settle("consumer")
			}
			for i, client := range c.clients {
				g.replaceOldest(client, c.strategy)
				if i < len(c.clients)-1 {
					g.settle("consumer")
				}
			}
			g.settle("classic")

			// The group changes once more, while the classic members rebalance for a new one.
			g.join(c.clients[0], c.strategy)
			await.Until(t, "a rebalance", func() (bool, string) {
				balanced, state := fixture.Balanced(g.members[:len(c.clients)], fixture.Partitions)
				return !balanced, state
			})
			g.join(fixture.Franz, "consumer")
			g.settle("consumer")
		})
	}
}
