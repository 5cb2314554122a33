// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/config/dlq"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestMetricsCountTheJobsAndTheDeadLettersOfAQueue(t *testing.T) {
	t.Parallel()
	n := start(t, vfs.NewMem(), "/data", "gregor.http.listener=127.0.0.1:0",
		"offsets.topic.num.partitions=3", "share.coordinator.state.topic.num.partitions=1")
	defer stop(t, n)
	ctx, cl := t.Context(), client(t, n)
	admin := kadm.NewClient(cl)
	assert.Must(admin.CreateTopic(ctx, 1, 1, map[string]*string{dlq.TopicEnable: new("true")}, "dlq.jobs"))
	assert.Must(admin.CreateTopic(ctx, 1, 1, map[string]*string{"gregor.retention.groups": new("workers")}, "jobs"))
	ofGroup := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: dlq.GroupTopic, Value: new("dlq.jobs")}},
	}
	assert.Must(cl.Request(ctx, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{ofGroup}}))
	admin.FindGroupCoordinators(ctx, "workers") // This creates the offsets topic.
	writeNumbers(t, n, "jobs", 0, 0, 4)

	page := func() string { return get(t, n, "/metrics") }
	const lag = `\nkafka_consumergroup_lag_sum\{consumergroup="workers",topic="jobs"\} `
	await.Match(t, page, lag+`4\n`)

	// The first job stays unfinished, so the start offset does not move.
	worker := client(t, n, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	defer worker.Close()
	jobs := worker.PollFetches(ctx).Records()
	assert.Equal(t, "the jobs of the first poll", len(jobs), 4)
	jobs[1].Ack(kgo.AckAccept)
	jobs[2].Ack(kgo.AckReject)
	assert.NoError(t, worker.FlushAcks(ctx))
	await.Match(t, page, lag+`2\n`)
	await.Match(t, page, `\ngregor_group_dead_letter_records\{consumergroup="workers",topic="dlq.jobs"\} 1\n`)
}

// A restore and a failover leave a marker, as a transaction does. Each broker leads one partition, so both ways to a leader are used.
func TestAMarkerIsNoDeadLetter(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.more = []string{"gregor.http.listener=127.0.0.1:0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}
	defer v.close()
	v.startAllWhole()
	ctx, cl := t.Context(), client(t, v.nodes[0], kgo.TransactionalID("marks"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(client(t, v.nodes[0]))
	assert.Must(admin.CreateTopic(ctx, 3, 3, map[string]*string{dlq.TopicEnable: new("true")}, "dlq.jobs"))
	ofGroup := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: dlq.GroupTopic, Value: new("dlq.jobs")}},
	}
	assert.Must(cl.Request(ctx, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{ofGroup}}))

	var redriven kadm.Offsets
	assert.NoError(t, cl.BeginTransaction())
	for p := range int32(3) {
		assert.NoError(t, cl.ProduceSync(ctx, &kgo.Record{Topic: "dlq.jobs", Partition: p}).FirstErr())
		redriven.AddOffset("dlq.jobs", p, 1, -1)
	}
	assert.NoError(t, cl.EndTransaction(ctx, kgo.TryCommit))

	pages := func() (all string) {
		for _, n := range v.nodes {
			all += get(t, n, "/metrics")
		}
		return all
	}
	const series = `\ngregor_group_dead_letter_records\{consumergroup="workers",topic="dlq.jobs"\} %d\n`
	admin.FindGroupCoordinators(ctx, "workers") // This creates the offsets topic.
	await.Match(t, pages, fmt.Sprintf(series, 6))
	assert.NoError(t, admin.CommitAllOffsets(ctx, "workers"+dlq.RedriveSuffix, redriven))
	await.Match(t, pages, fmt.Sprintf(series, 0))
}
