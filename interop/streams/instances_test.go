//go:build interop

// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestStreamsInstances: a second instance of an application warms up stateful tasks before it gets
// them, and both then keep standbys. Kafka's tools for streams and Gregor's print the same about it.
func TestStreamsInstances(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	// With the default lag, tasks with as little state as these would move without a warm-up.
	warmups := []string{"group.streams.num.warmup.replicas=10", "group.streams.acceptable.recovery.lag=0"}
	fixture.OwnCluster(t, 1, append(warmups, quickStreamsGroups...)...)
	id, topics := fixture.Name(t, "app"), []string{
		fixture.NewTopic(t, "left"), fixture.NewTopic(t, "right"), fixture.NewTopic(t, "counts"), fixture.NewTopic(t, "joined"),
	}
	cl := fixture.Connect(t, fixture.Bootstrap(t), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	in := newStreamInput(topics[0], topics[1], 200)
	if err := cl.ProduceSync(t.Context(), append(in.left, in.right...)...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	own := func(command string, args ...string) fixture.Result {
		return fixture.Tool(t, "", fixture.Cache("gregor"),
			append([]string{command, "--bootstrap-server", fixture.Bootstrap(t)}, args...)...)
	}
	first := startWordCount(t, "streams", t.TempDir(), topics...)
	awaitTasks(t, cl, id, "2 members, 10 active, 0 standby")
	await.Until(t, "all words are counted", func() (bool, string) {
		rs, err := fixture.Committed(t, topics[2])
		return len(rs) == len(in.left), fmt.Sprint(len(rs), err)
	})
	second := startWordCount(t, "streams", t.TempDir(), topics...)
	awaitTasks(t, cl, id, "4 members, 10 active, 0 standby")
	if shown := fixture.Tool(t, "", fixture.Cache("gregor"), "group", "show", id, "--json",
		"-b", fixture.Bootstrap(t)).Good(t).Out; !strings.Contains(shown, "finished warming up") {
		t.Errorf("no rebalance followed a warm-up:\n%s", shown)
	}
	own("kafka-configs", "--alter", "--entity-type", "groups", "--entity-name",
		id, "--add-config", "streams.num.standby.replicas=1").Good(t)
	awaitTasks(t, cl, id, "4 members, 10 active, 10 standby")

	var java fixture.JavaTools
	defer java.Stop()
	// Lines are sorted, because their order is that of Java's hash tables.
	same := func(command string, lines ...string) {
		for _, line := range lines {
			args := strings.Fields(strings.NewReplacer("APP", id, "LEFT", topics[0], "RIGHT", topics[1]).Replace(line))
			await.Until(t, command+" "+line, func() (bool, string) {
				want, got := java.Run(t, "", fixture.ToolClasses[command],
					append([]string{"--bootstrap-server", fixture.Bootstrap(t)}, args...)...), own(command, args...)
				return got.Status == want.Status && slices.Equal(slices.Sorted(strings.Lines(got.Out)),
					slices.Sorted(strings.Lines(want.Out))), fmt.Sprintf("Kafka's:\n%v\nGregor's:\n%v", want, got)
			})
		}
	}
	const groups, reset = "kafka-streams-groups", "kafka-streams-application-reset"
	same(groups, "--list", "--list --state stable", "--describe --all-groups", "--describe --group APP --verbose",
		"--describe --group APP --members", "--describe --group APP --members --verbose", "--describe --group APP --state --verbose",
		"--describe --group APP --topology", "--describe --group none", "--delete --group APP --group none",
		"--delete-offsets --group APP --all-input-topics", "--reset-offsets --group APP --all-input-topics --to-earliest --execute")

	for _, p := range []*fixture.Program{first, second} {
		p.Kill()
	}
	changelog := id + "-KSTREAM-AGGREGATE-STATE-STORE-0000000004-changelog"
	own(reset, "--application-id", id, "--force", "--internal-topics", changelog).Good(t)
	same(groups, "--describe --group APP --state", "--reset-offsets --group APP --all-input-topics --shift-by -3 --dry-run",
		"--reset-offsets --group APP --input-topic LEFT:0,1 --to-offset 2 --execute")
	own(reset, "--application-id", id).Good(t)
	same(reset, "--application-id APP", "--application-id APP --input-topics LEFT,none --intermediate-topics RIGHT",
		"--application-id APP --input-topics LEFT --shift-by 1 --dry-run")
}

// awaitTasks waits until a streams group is stable, has its topology's description, and has no warm-ups and
// no idle members.
func awaitTasks(t *testing.T, cl *kgo.Client, id, want string) {
	t.Helper()
	count := func(list []kmsg.TaskIDs) (n int) {
		for _, l := range list {
			n += len(l.Partitions)
		}
		return n
	}
	await.Until(t, want, func() (bool, string) {
		resp, err := (&kmsg.StreamsGroupDescribeRequest{
			Groups: []string{id}, IncludeTopologyDescription: true,
		}).RequestWith(t.Context(), cl.SeedBrokers()[0])
		if err != nil {
			return false, err.Error()
		}
		g := resp.Groups[0]
		settled, active, standby := g.State == "Stable" && g.TopologyDescription != nil, 0, 0
		for _, m := range g.Members {
			a := m.Assignment
			settled = settled && len(a.WarmupTasks) == 0 && len(a.ActiveTasks) > 0
			active, standby = active+count(a.ActiveTasks), standby+count(a.StandbyTasks)
		}
		return settled && want == fmt.Sprintf("%d members, %d active, %d standby", len(g.Members), active, standby), fmt.Sprintf("%+v", g)
	})
}
