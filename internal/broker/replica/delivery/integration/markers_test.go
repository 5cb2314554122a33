// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
)

// storedStart returns the start offset that the share coordinator has.
func (r *rig) storedStart() int64 {
	resp, err := (&kmsg.ReadShareGroupStateSummaryRequest{GroupID: group, Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{{
		TopicID: r.id, Partitions: make([]kmsg.ReadShareGroupStateSummaryRequestTopicPartition, 1),
	}}}).RequestWith(r.ctx, r.cl.Broker(int(r.coordinator())))
	r.ok(err)
	return resp.Topics[0].Partitions[0].StartOffset
}

// workInTransactions has a worker finish one job of each of three open transactions. It returns the step that commits them.
func (r *rig) workInTransactions() (worker *member, commit func()) {
	var producers []*kgo.Client
	for i := range 3 {
		producer := r.client(kgo.TransactionalID(fmt.Sprint("t", i)))
		r.ok(producer.BeginTransaction())
		r.ok(producer.ProduceSync(r.ctx, numbered(3)[i]).FirstErr())
		producers = append(producers, producer)
	}
	worker = r.member("a")
	worker.gets("0-2#1")
	r.ok(worker.ack(0, 2, accept))

	return worker, func() {
		for _, producer := range producers {
			r.ok(producer.EndTransaction(r.ctx, kgo.TryCommit))
		}
		await.True(r, "the markers are written", func() bool {
			ends, _ := r.admin.ListCommittedOffsets(r.ctx, topic)
			return ends[topic][0].Offset == 6
		})
	}
}

func (m *member) leave() {
	m.epoch = -1
	m.gets("", noWait)
}

func (r *rig) awaitStart(want int64) {
	r.Helper()
	await.True(r, fmt.Sprint("the start offset is ", want), func() bool { return r.storedStart() == want })
}

func TestAStoppedGroupPassesTheMarkersOfItsJobs(t *testing.T) {
	for _, order := range []string{"none", "key"} {
		t.Run("written before it stops, with the order "+order, func(t *testing.T) {
			r := start(t)
			r.configure("gregor.share.order=" + order)
			worker, commit := r.workInTransactions()
			commit()
			r.append(1)
			worker.leave()
			r.awaitStart(6)
			r.member("b").gets("6-6#1")
		})
	}
	t.Run("written after it has stopped", func(t *testing.T) {
		r := start(t)
		worker, commit := r.workInTransactions()
		worker.leave()
		commit()
		r.awaitStart(6)
	})
}

func TestPassingMarkersDoesNotUndoAReset(t *testing.T) {
	r := start(t)
	worker, commit := r.workInTransactions()
	worker.leave()
	r.initialize(2, 0)
	commit()
	r.member("b").gets("0-2#1")
}
