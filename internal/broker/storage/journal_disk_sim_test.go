// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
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
// start without the second disk costs no record.
// Method: the operations and checks of TestSimJournal. At a random call, one of the disks or both lose what was not
// synced. The journal's place is drawn at each start.
type twoDiskSim struct {
	*journalSim
	second, secondAfterCut *vfs.Mem
	refusals               int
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
	s.note("the power will be cut at call %d", calls)
	// Every change takes the lock, so none begins between the two clones.
	cut := vfs.Rule{Ops: vfs.AnyChange, Before: func(vfs.Call) {
		s.mu.Lock()
		defer s.mu.Unlock()
		calls--
		if calls == 0 {
			s.afterCut, s.secondAfterCut = s.mem.CrashClone(ofData), s.second.CrashClone(ofJournal)
		}
	}}
	s.disk.Add(cut)
	second.Add(cut)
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

func TestSimJournalDisk(t *testing.T) {
	t.Parallel()
	refusals := 0
	for seed := range seeds.All(t, 40, 2) {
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
				}
				if s.rng.IntN(3) == 0 {
					s.startUnmounted()
				}
			}
			refusals += s.refusals
		})
	}
	if !seeds.One() && refusals == 0 {
		t.Error("no start was refused")
	}
}
