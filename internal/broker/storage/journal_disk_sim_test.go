// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/simvolume"
)

// Goal: with the journal on a second disk, no acknowledged record is lost, no start with both disks is refused, and a
// start without the second disk, or with a snapshot of it, costs no record.
// Method: the operations and checks of TestSimJournal. At a random call, one of the disks or both lose what was not
// synced. Before that, a write or sync of a commit may fail. The journal's place is drawn at each start.
type twoDiskSim struct {
	*journalSim
	second, secondAfterCut *vfs.Mem
	// snapshot is the second disk shortly before the power cut.
	snapshot                   *vfs.Mem
	refusals, refusedSnapshots int
}

func (s *twoDiskSim) planEnd() {
	second := vfs.NewFaulty(s.second)
	s.disk = vfs.NewFaulty(s.mem)
	s.pair = assert.Must(simvolume.Mount(s.disk, "/journal", second))

	draws := rand.New(rand.NewPCG(s.rng.Uint64(), 0))
	keepAll := func(n int64) int64 { return min(1, n-1) }
	ofData, ofJournal := draws.Int64N, draws.Int64N
	switch s.rng.IntN(3) {
	case 0:
		ofData = keepAll
	case 1:
		ofJournal = keepAll
	}

	calls := 1 + s.rng.Int64N([]int64{60, 400, 900}[s.rng.IntN(3)])
	snapshotAge := 1 + s.rng.Int64N(40)
	s.snapshot = nil
	s.note("the power will be cut at call %d, %d calls after a snapshot", calls, snapshotAge)
	// Every change takes the lock, so none begins between the two clones.
	cut := vfs.Rule{Ops: vfs.AnyChange, Before: func(vfs.Call) {
		s.mu.Lock()
		defer s.mu.Unlock()
		calls--
		if calls == snapshotAge {
			s.snapshot = s.second.CrashClone(keepAll)
		}
		if calls == 0 {
			s.afterCut, s.secondAfterCut = s.mem.CrashClone(ofData), s.second.CrashClone(ofJournal)
		}
	}}
	s.disk.Add(cut)
	second.Add(cut)
	s.planFailure(second, 1+s.rng.Int64N(1+calls/30))
}

// planFailure may fail one of the two writes of a commit, from that commit on.
func (s *twoDiskSim) planFailure(second *vfs.Faulty, commit int64) {
	disk, rule := s.disk, vfs.Rule{Path: "gregor-journal-progress", From: commit, Times: 1 + s.rng.Int64N(3)}
	if s.rng.IntN(2) == 0 {
		disk, rule.Path = second, "commits.*"
	}

	switch s.rng.IntN(6) {
	case 0, 1:
		rule.Ops, rule.Err = vfs.OpWrite, syscall.ENOSPC
	case 2:
		rule.Ops, rule.Err = vfs.OpSync, syscall.EIO
	default:
		return
	}
	s.note("%d calls of %v on %s will return %q, from call %d on", rule.Times, rule.Ops, rule.Path, rule.Err, commit)
	disk.Add(rule)
}

// startUnmounted succeeds only if the directory needs no journal. Otherwise the next run would miss records.
func (s *twoDiskSim) startUnmounted() {
	pair := assert.Must(simvolume.Mount(s.mem, "/journal", vfs.NewMem()))
	d, err := OpenDir(DirConfig{FS: pair, Path: "/data", NodeID: 1, ClusterID: "c", JournalBytes: s.size, JournalDir: "/journal/a"})
	s.note("a start without the second disk: %v", err)
	switch {
	case errors.As(err, new(*LostJournalError)):
		s.refusals++
	case err == nil:
		d.Abandon()
	case !errors.Is(err, syscall.EIO):
		s.failf("%v", err)
	}
}

// rollBackJournal goes on with the snapshot if a start would replay it. The next run then checks the records.
func (s *twoDiskSim) rollBackJournal() {
	found, err := InspectJournal(assert.Must(simvolume.Mount(s.mem, "/journal", s.snapshot)), "/data")
	s.note("the snapshot of the journal: %+v, %v", found, err)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist): // The power cut may come before the directory exists.
		s.failf("%v", err)
	case found.Problem != "":
		s.refusedSnapshots++
	case found.Needed:
		s.second = s.snapshot
	}
}

func TestSimJournalDisk(t *testing.T) {
	t.Parallel()
	refusals, refusedSnapshots := 0, 0
	// About one seed in four refuses a snapshot, and -short runs only a fifth of the seeds.
	for seed := range seeds.All(t, 150, 2) {
		synctest.Test(t, func(t *testing.T) {
			s := &twoDiskSim{journalSim: &journalSim{t: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 4)), movesJournal: true}}
			s.mem, s.second = vfs.NewMemWith(vfs.DrawRules(s.rng.Int64N)), vfs.NewMemWith(vfs.DrawRules(s.rng.Int64N))
			s.size = []int64{32 << 10, 128 << 10, 512 << 10}[s.rng.IntN(3)]
			for range 8 {
				s.planEnd()
				err := s.run()
				s.note("ended: %v", err)
				if err != nil && !errors.Is(err, errKilled) && !errors.Is(err, syscall.EIO) {
					s.failf("%v", err)
				}
				if s.d != nil {
					s.d.Abandon()
				}
				if s.afterCut != nil {
					s.mem, s.second, s.afterCut = s.afterCut, s.secondAfterCut, nil
					if s.snapshot != nil && s.rng.IntN(2) == 0 {
						s.rollBackJournal()
					}
				}
				if s.rng.IntN(3) == 0 {
					s.startUnmounted()
				}
			}
			refusals += s.refusals
			refusedSnapshots += s.refusedSnapshots
		})
	}
	if !seeds.One() && (refusals == 0 || refusedSnapshots == 0) {
		t.Errorf("%d starts without the disk and %d snapshots were refused, want some of each", refusals, refusedSnapshots)
	}
}
