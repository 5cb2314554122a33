// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func flushReplicas(value *string) ConfigRecord {
	return ConfigRecord{Resource{TopicResource, "t"}, config.TopicFlushReplicas, value}
}

func TestATopicRemembersAllButOneForItsLife(t *testing.T) {
	t.Parallel()
	id := UUID{1}
	partition := PartitionRecord{Topic: id, Partition: Partition{Replicas: []int32{1}, ISR: []int32{1}, Dirs: []UUID{{}}}}
	plain := afterRecords(t, Empty(), FeatureRecord{GregorVersion, BaseLevel - 1}, TopicRecord{"t", id}, partition)
	withAll := afterRecords(t, plain, flushReplicas(new(config.FlushAll)), flushReplicas(nil))
	assert.Equal(t, "a topic that has only had all", throughSnapshot(t, withAll).EverAllButOne("t"), false)

	// The snapshot of a topic that still has the setting needs no higher level.
	on := throughSnapshot(t, afterRecords(t, plain, flushReplicas(new(config.FlushAllButOne))))
	assert.Equal(t, "a topic with the setting", on.EverAllButOne("t"), true)

	for name, value := range map[string]*string{"removed": nil, "all": new(config.FlushAll)} {
		off := afterRecords(t, on, FeatureRecord{GregorVersion, BaseLevel}, flushReplicas(value))
		assert.Equal(t, name+": the setting", off.Settings(TopicResource, "t").IsAllButOne(), false)
		off = throughSnapshot(t, afterRecords(t, off, partition))
		assert.Equal(t, name+": after another change and a snapshot", off.EverAllButOne("t"), true)
		assert.Equal(t, name+": after a jump to that snapshot", Diff(plain, off).Configs, []Resource{{TopicResource, "t"}})

		again := afterRecords(t, off, RemoveTopicRecord{id}, TopicRecord{"t", UUID{2}})
		assert.Equal(t, name+": a new topic of that name", again.EverAllButOne("t"), false)
	}
	assert.Equal(t, "the earlier image", on.Topic("t").wasAllButOne, false)

	_, _, err := plain.With([]Record{WasAllButOneRecord{UUID{9}}})
	assert.Result(t, "the record of an unknown topic", "", err, "error: unknown topic")
}
