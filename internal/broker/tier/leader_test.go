// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/testing/assert"
)

// retainedLog has the offsets 0 to 29. Retention deletes those below 20 while Segments waits for it.
type retainedLog struct{ start int64 }

func (l *retainedLog) Segments() ([]storage.SegmentInfo, error) {
	l.start = 20
	return []storage.SegmentInfo{{Next: 20}, {Base: 20, Next: 30, Active: true}}, nil
}

func (l *retainedLog) Epochs() []epoch.Entry { return []epoch.Entry{{Epoch: 1, Start: l.start}} }
func (l *retainedLog) Start() int64          { return l.start }
func (l *retainedLog) End() int64            { return 30 }

func TestRetentionDuringAViewLeavesNoGap(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		pointer meta.Pointer
		want    int64
	}{
		"the first pointer begins at the new start": {meta.Pointer{}, 20},
		"so does a backup's copy":                   {meta.Pointer{Sequence: 2, End: 10, LastEpoch: 1}, 20},
		// The deletion may rest on a later pointer than that of the view.
		"a tiered pointer is compared with the earlier start": {meta.Pointer{Sequence: 2, Mode: meta.ModeTiered, End: 10}, 0},
	} {
		local := &plan.Local{}
		if err := readLog(&retainedLog{}, c.pointer.Mode, local); err != nil {
			t.Fatal(err)
		}
		next := plan.Follow(plan.Policy{Tiered: true}, c.pointer, local)
		if err := plan.CheckGap(next, local.Start); err != nil || next.Start != c.want {
			t.Errorf("%s: got %+v, %v; want the start %d", name, next, err, c.want)
		}
	}
}

func TestAViewKnowsWhenACopyIsDueForRenewal(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		led := assert.Must(b.leading(b.partition))
		assert.Equal(t, "the default deadline", assert.Must(b.view(led)).policy.CompactionLagMs, 0)

		b.apply(topicSetting("max.compaction.lag.ms", "86400000"))
		v := assert.Must(b.view(led))
		assert.Equal(t, "the deadline", v.policy.CompactionLagMs, 86_400_000)
		assert.Equal(t, "the time of the copy", v.local.CopiedAt, v.manifest.Entries[0].Uploaded)
	})
}
