// SPDX-License-Identifier: Apache-2.0

package node

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// commitOffset commits an offset in partition 0 of a topic.
func commitOffset(t *testing.T, admin *kadm.Client, group, topic string, offset int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	await.Until(t, "the commit", func() (bool, string) {
		err := admin.CommitAllOffsets(t.Context(), group, offsets)
		return err == nil, fmt.Sprint(err)
	})
}

func TestACoordinatorThatWasDownStartsAddedPartitions(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.more = []string{"offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1"}
	defer v.close()
	v.startAllWhole()
	v.create(v.nodes[0], "orders", 1, 1)
	commitOffset(t, kadm.NewClient(client(t, v.nodes[0])), "early", "orders", 7)

	v.await("the offsets topic", func(n *Node) bool { return n.Image().Topic(internaltopic.Offsets) != nil })
	coordinator := int(v.nodes[0].Image().Partition(internaltopic.Offsets, 0).Leader) - 1
	stop(t, v.nodes[coordinator])
	v.nodes[coordinator] = nil

	admin := kadm.NewClient(client(t, v.nodes[(coordinator+1)%3]))
	await.Until(t, "the growth", func() (bool, string) {
		_, err := admin.UpdatePartitions(t.Context(), 3, "orders")
		return v.nodes[(coordinator+1)%3].Image().Topic("orders").Len() == 3, fmt.Sprint(err)
	})
	v.startWhole(coordinator)
	commitOffset(t, admin, "late", "orders", 8)

	for group, want := range map[string]string{"early": "[7 0 0]", "late": "[8]"} {
		await.Until(t, "the offsets of "+group, func() (bool, string) {
			fetched, err := admin.FetchOffsets(t.Context(), group)
			var offsets []int64
			for _, o := range fetched.Sorted() {
				offsets = append(offsets, o.At)
			}
			return fmt.Sprint(offsets) == want, fmt.Sprint(offsets, err)
		})
	}
}

func TestATrimFreesTheSegmentsOfAllReplicas(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.more = []string{"log.retention.check.interval.ms=100"}
	defer v.close()
	v.startAllWhole()
	v.create(v.nodes[0], "orders", 1, 3)
	writeNumbers(t, v.nodes[0], "orders", 0, 0, 5)
	v.await("the records", func(n *Node) bool {
		p := n.replicas.table.Named("orders", 0)
		return p != nil && p.Log() != nil && p.Log().End() == 5
	})

	var end kadm.Offsets
	end.AddOffset("orders", 0, 5, -1)
	assert.NoError(t, assert.Must(kadm.NewClient(client(t, v.nodes[0])).DeleteRecords(t.Context(), end)).Error())
	v.await("an empty log", func(n *Node) bool { return n.replicas.table.Named("orders", 0).Log().Size() == 0 })

	writeNumbers(t, v.nodes[0], "orders", 0, 5, 6)
	v.await("the next record", func(n *Node) bool { return n.replicas.table.Named("orders", 0).Log().End() == 6 })
}

func TestTheDefaultLogHasChangesOfTopicsAndDeletionsByRetention(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	v.more = []string{"log.retention.check.interval.ms=100"}
	defer v.close()
	v.startAllWhole()
	ctx, admin := t.Context(), kadm.NewClient(client(t, v.nodes[0], kgo.ClientID("ada")))

	assert.Must(admin.ValidateCreateTopics(ctx, 1, 1, nil, "only-validated"))
	assert.Must(admin.CreateTopic(ctx, 1, 1, nil, "orders"))
	writeNumbers(t, v.nodes[0], "orders", 0, 0, 3)
	assert.Must(admin.UpdatePartitions(ctx, 2, "orders"))
	assert.Must(admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "orders"))
	await.Match(t, v.log.String,
		`"retention deleted records" component=storage topic=orders partition=0 first_offset=0 last_offset=2 limit=retention.ms limit_value=1 `)
	assert.Must(admin.DeleteTopic(ctx, "orders"))
	automatic := client(t, v.nodes[0], kgo.ClientID("ada"), kgo.AllowAutoTopicCreation())
	assert.NoError(t, automatic.ProduceSync(ctx, &kgo.Record{Topic: "automatic"}).FirstErr())

	const who = " outcome=succeeded principal=User:ANONYMOUS host=127.0.0.1 client_id=ada request="
	for _, line := range []string{
		`"topic created" component=api topic=orders detail=""` + who + "CreateTopics",
		`"partitions added to a topic" component=api topic=orders detail="2 partitions"` + who,
		`"settings of a topic changed" component=api topic=orders detail="set retention.ms"` + who,
		`"topic deleted" component=api topic=orders detail=""` + who,
		`"topic created" component=api topic=automatic detail=""` + who + "Metadata",
	} {
		assert.Equal(t, "lines with "+line, strings.Count(v.log.String(), line), 1)
	}
	assert.Equal(t, "lines about a validation", strings.Count(v.log.String(), "only-validated"), 0)
}

func TestTheReportHasGroupsThatAGrowthHasLeftBehind(t *testing.T) {
	t.Parallel()
	n := startWithCoordinator(t)
	admin := kadm.NewClient(client(t, n))
	assert.Must(admin.CreateTopic(t.Context(), 1, 1, nil, "orders"))
	for _, group := range []string{"a", "b", "c"} { // Their hashes are 97, 98 and 99.
		commitOffset(t, admin, group, "orders", 1)
	}
	report := func() string {
		page, err := n.health.reporter.Activity(t.Context(), activity.Request{}, nil)
		assert.NoError(t, err)
		return string(page)
	}
	assert.Equal(t, "before the growth", strings.Contains(report(), "displaced"), false)

	assert.Must(admin.UpdatePartitions(t.Context(), 2, internaltopic.Offsets))
	want := assert.Must(json.Marshal(map[string]int{internaltopic.Offsets: 2}))
	await.True(t, "two displaced groups", func() bool { return strings.Contains(report(), `"displaced":`+string(want)) })
}
