// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// Each broker leads one partition, so the coordinators are asked both within a node and over the network.
func TestRetentionWaitsForAConsumerGroupAndAShareGroup(t *testing.T) {
	t.Parallel()
	const partitions, records = 3, 10
	v := newVoters(t, 3)
	v.more = []string{
		"log.retention.check.interval.ms=100", "offsets.topic.num.partitions=2", "share.coordinator.state.topic.num.partitions=2",
		"group.share.min.heartbeat.interval.ms=100", "group.share.heartbeat.interval.ms=100",
	}
	defer v.close()
	v.startAllWhole()
	ctx, admin := t.Context(), kadm.NewClient(client(t, v.nodes[0]))
	settings := map[string]*string{"retention.ms": new("1"), "gregor.retention.groups": new("audit,workers")}
	assert.Must(admin.CreateTopic(ctx, partitions, 3, settings, "jobs"))
	var offsets kadm.Offsets
	for p := range int32(partitions) {
		writeNumbers(t, v.nodes[0], "jobs", p, 0, records)
		offsets.AddOffset("jobs", p, 4, -1)
	}
	assert.NoError(t, admin.CommitAllOffsets(ctx, "audit", offsets))

	state := func() string {
		held, starts := map[string]int64{}, int64(0)
		for _, n := range v.nodes {
			for _, u := range n.coordination.finished.Unfinished() {
				held[u.Group+" "+string(u.Why)] += u.Records
			}
			for _, p := range n.Partitions().All() {
				if p.Topic() == "jobs" {
					starts += p.LogStart()
				}
			}
		}
		return fmt.Sprintf("%v, the starts of all replicas add up to %d", held, starts)
	}
	await.Match(t, state, `^map\[audit :18 workers no_offset:30\], .* to 0$`)

	// The share group has never run, and has the default share.auto.offset.reset.
	worker := client(t, v.nodes[0], kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	for done := 0; done < partitions*records; {
		fetches := worker.PollFetches(ctx)
		for _, r := range fetches.Records() {
			r.Ack(kgo.AckAccept)
			done++
		}
		assert.NoError(t, worker.FlushAcks(ctx))
	}
	await.Match(t, state, `^map\[audit :18 workers :0\], .* to 36$`)
	worker.Close()
}
