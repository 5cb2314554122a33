// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"fmt"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestLossesHoldConsumersOnlyWhereTheyCanBeAccepted(t *testing.T) {
	t.Parallel()
	settings := assert.Must(config.Load(config.Options{Hostname: "box"}))
	noSchemas := func(string, config.SchemaChecks) func(batch.View) error { return nil }
	for _, x := range []struct {
		link string
		want bool
	}{{"", true}, {"old", false}} {
		records := []meta.Record{meta.TopicRecord{Name: "t", ID: meta.UUID{9}}}
		if x.link != "" {
			mirror := meta.Import{Topic: meta.UUID{9}, Phase: meta.ImportCopying, Link: x.link}
			records = append(records, meta.ImportRecord{Import: mirror})
		}
		got := ReplicaConfig(settings.Broker(), imageOf(t, records...).Load(), "t", noSchemas).CanAcceptLosses
		assert.Equal(t, fmt.Sprintf("losses can be accepted with %+v", x), got, x.want)
	}
}

func TestOnlyTheRestoredTopicHasTheGapsOfItsRestore(t *testing.T) {
	t.Parallel()
	gap := func(first, next int64, cause meta.GapCause) meta.Record {
		return meta.RestoreGapRecord{Gap: meta.Gap{Topic: "t", First: first, Next: next, Cause: cause}}
	}
	for epoch, want := range map[int32]missing.Set{plan.RestoredEpochs: {missing.Between(3, 9)}, 0: nil} {
		partition := meta.Partition{Replicas: []int32{1}, Dirs: []meta.UUID{{}}, ISR: []int32{1}, Leader: 1, LeaderEpoch: epoch}
		img := imageOf(t,
			meta.RestoreRecord{Restore: meta.Restore{ID: 1, State: meta.RestoreRunning, SkipDamaged: true}},
			meta.TopicRecord{Name: "t", ID: meta.UUID{9}}, meta.PartitionRecord{Topic: meta.UUID{9}, Partition: partition},
			gap(0, 20, meta.GapUnverified), gap(3, 5, meta.GapTransaction), gap(5, 9, meta.GapDamaged),
			meta.RestoreRecord{Restore: meta.Restore{ID: 1, State: meta.RestoreDone, SkipDamaged: true}},
		).Load()
		assert.Equal(t, fmt.Sprint("the skipped offsets in leader epoch ", epoch), skippedByRestore(img, "t")[0], want)
	}
}
