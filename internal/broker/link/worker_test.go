// SPDX-License-Identifier: Apache-2.0

package link

import (
	"errors"
	"testing"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/testing/assert"
)

// wantedSession remembers whether its one partition is fetched.
type wantedSession struct {
	Session
	wanted bool
}

func (s *wantedSession) Want(plan.Position, int32) { s.wanted = true }
func (s *wantedSession) Drop(plan.Position)        { s.wanted = false }

func TestReplacedCopierLeavesItsSuccessorAlone(t *testing.T) {
	t.Parallel()
	old, next := &copier{partition: &replica.Partition{}}, &copier{partition: &replica.Partition{}, epoch: 1}
	old.ended.Store(true)
	session := &wantedSession{}
	f := newFetcher(&Service{cfg: Config{Image: meta.Empty}}, &meta.Link{}, nil)
	w := &worker{f: f, session: session, active: map[sourceKey]*copier{next.key(): next}}
	w.carryOut(t.Context(), []decided{{copier: old}, {copier: next}})
	if w.active[next.key()] != next || !session.wanted {
		t.Errorf("active %v, fetched: %v, want the successor active and fetched", w.active, session.wanted)
	}
}

func TestOfflineLogIsAnError(t *testing.T) {
	t.Parallel()
	c := &copier{partition: &replica.Partition{}}
	if _, err := c.lastBatch(&plan.Own{End: 1}); !errors.Is(err, errOffline) {
		t.Errorf("the last batch: %v, want %v", err, errOffline)
	}
	if _, err := endedState(c.partition, meta.ImportedPartition{}); !errors.Is(err, errOffline) {
		t.Errorf("the end of the import: %v, want %v", err, errOffline)
	}
}

// The page cache can take appends while its disk hangs, so they would fill the memory of a container.
func TestAMirrorDoesNotExceedTheBacklogOfADiskThatHangs(t *testing.T) {
	t.Parallel()
	for _, start := range []int64{0, 5} { // With 5, the source has deleted records that were not copied.
		simulate(t, func(s *testSite) {
			const backlog = 1 << 30
			s.createLink()
			p, dirs := s.table.Named("t", 0), s.table.Dirs()

			dirs[0].TryAdmit(backlog)
			s.table.SetHanging(dirs)
			s.change(func(now *scene) { now.start, now.end = start, 8 })
			settle()
			assert.Equal(s.t, "the end while the disk hangs", p.LogEnd(), max(start, 3))

			s.table.SetHanging(nil)
			dirs[0].EndAdmission(backlog)
			settle()
			assert.Equal(s.t, "the end afterwards", p.HighWatermark(), 8)
		})
	}
}
