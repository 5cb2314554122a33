// SPDX-License-Identifier: Apache-2.0

package report

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestWaitingElections(t *testing.T) {
	t.Parallel()
	id, topic := meta.UUID{1}, meta.Resource{Type: meta.TopicResource, Name: "t"}
	records := []meta.Record{
		meta.BrokerRecord{Broker: meta.Broker{ID: 1}}, meta.BrokerRecord{Broker: meta.Broker{ID: 2}},
		meta.BrokerRecord{Broker: meta.Broker{ID: 3, Fenced: true}}, meta.TopicRecord{Name: "t", ID: id},
		meta.ConfigRecord{Resource: topic, Key: config.TopicFlushReplicas, Value: new("all-but-one")},
	}
	for i, p := range []meta.Partition{
		{ISR: []int32{2}, Candidates: []int32{1}},
		{Candidates: []int32{1}, ELR: []int32{4, 3}},
		{Candidates: []int32{1, 3}, ELR: []int32{4}},
		{Candidates: []int32{2}},
		{Candidates: []int32{1, 2}},
		{Candidates: []int32{3}, ELR: []int32{1}},
		{Candidates: []int32{3}},
	} {
		p.Replicas, p.Dirs = []int32{1, 2, 3, 4}, make([]meta.UUID, 4)
		records = append(records, meta.PartitionRecord{Topic: id, Index: int32(i), Partition: p})
	}
	img, _, err := meta.Empty().With(records)
	assert.NoError(t, err)

	var r Reporter
	isVisible := func(string) bool { return true }
	assert.Equal(t, "elections of a hidden topic", len(r.waitingElections(img, func(string) bool { return false })), 0)
	assert.Equal(t, "elections", r.waitingElections(img, isVisible), []activity.Election{
		{Topic: "t", Partitions: 2, First: 1, Candidate: 1, Awaited: []int32{3, 4}}, {Topic: "t", Partitions: 1, First: 3, Candidate: 2},
	})

	// Two images of one version exist only in this test. The second shows that the topics are not visited again.
	sameVersion, _, err := meta.Empty().With(records[:1])
	assert.NoError(t, err)
	assert.Equal(t, "elections while the version stays", len(r.waitingElections(sameVersion, isVisible)), 2)

	next, _, err := sameVersion.With(records[1:2])
	assert.NoError(t, err)
	assert.Equal(t, "elections at the next version", len(r.waitingElections(next, isVisible)), 0)
}
