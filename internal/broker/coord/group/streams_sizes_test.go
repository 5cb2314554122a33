// SPDX-License-Identifier: Apache-2.0

package group

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// measured answers the only measurement that the group has asked for.
func (r *streamsRig) measured(records map[string][]int64) {
	r.t.Helper()
	if len(r.measure) != 1 {
		r.t.Fatalf("the group has asked for %d measurements, want 1", len(r.measure))
	}
	for topic, sizes := range records {
		assert.Equal(r.t, "partitions to measure of "+topic, int(r.measure[0].Partitions[topic]), len(sizes))
	}
	r.measure = nil
	r.carry(0, r.s.ChangelogsMeasured(r.now, "app", records))
}

// scaleOut adds a second instance to a group with one warm-up at a time.
func (r *streamsRig) scaleOut() (first, second *streamThread) {
	r.set.Warmups = 1
	first, second = r.thread("a", "p"), r.thread("b", "q")
	r.settle(first)
	assert.Equal(r.t, "measurements without a move", len(r.measure), 0)
	r.settle(first, second)
	return first, second
}

func TestStreamsSmallTasksMoveWithoutWarmup(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	half := 2 + random.IntN(30)
	r := newStreamsRig(t, 2*half)
	r.set.RecoveryLag = random.Int64N(20_000)
	a, b := r.scaleOut()
	r.set.Assignment = time.Second // No time passes, and the move does not wait for this interval.

	r.measured(map[string][]int64{"log": slices.Repeat([]int64{random.Int64N(r.set.RecoveryLag + 1)}, 2*half)})
	r.settle(a, b)
	assert.Equal(t, "active tasks of the new instance", len(taskNames(b.told.ActiveTasks)), 2*half)
	assert.Equal(t, "warm-up tasks", len(b.told.WarmupTasks), 0)
	assert.Equal(t, "state", r.described().State, "Stable")
	assert.Equal(t, "further measurements", len(r.measure), 0)
}

func TestStreamsLargeAndUnknownTasksWarmUp(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 6)
	r.topology[1].StateChangelogTopics = append(r.topology[1].StateChangelogTopics, kmsg.TopicInfo{Topic: "more"})
	r.setTopics("in 6", "re 6", "log 6", "more 6")
	a, b := r.scaleOut()

	// The lag of 10 applies to the sum over a task's changelogs.
	r.measured(map[string][]int64{"log": {0, 0, 0, 5, 5, 0}, "more": {0, 0, 0, 6, 5, -1}})
	r.settle(a, b)
	b.wantTasks("[0_3 0_4 0_5 1_4] [] [1_3]")

	// The group asks again for the unknown size, and then leaves the large task alone.
	warmUp := func() {
		for range 6 {
			b.restored += 10
			r.pass(r.set.Heartbeat)
			r.settle(a, b)
		}
	}
	warmUp()
	r.measured(map[string][]int64{"log": {0, 0, 0, 5, 5, 0}, "more": {0, 0, 0, 6, 5, 0}})
	r.settle(a, b)
	epoch := b.epoch
	warmUp()
	b.wantTasks("[0_3 0_4 0_5 1_4 1_5] [] [1_3]")
	assert.Equal(t, "epoch during the warm-up", b.epoch, epoch)
	assert.Equal(t, "further measurements", len(r.measure), 0)
}

func TestStreamsOldMeasurementMovesNoTask(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 2)
	a, b := r.scaleOut()
	r.measured(map[string][]int64{"log": {0, 0}})
	r.settle(a, b)
	r.wantError(b.leave(-1), nil)
	r.settle(a)

	r.pass(5 * r.set.Heartbeat)
	r.settle(a, b)
	b.wantTasks("[0_1] [] [1_1]")
	assert.Equal(t, "new measurements", len(r.measure), 1)
}
