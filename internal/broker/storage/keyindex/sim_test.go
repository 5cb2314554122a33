// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestSimFindsWhatAScanFinds(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 30, 5) {
		t.Run(fmt.Sprint("SEED=", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			s := &simulation{rng: rng, keys: 1 + rng.IntN(40), isTiered: rng.IntN(2) == 0}
			tuning := Tuning{HashBits: []int{2, 8, 64}[rng.IntN(3)], RunEntries: 1 + rng.IntN(30), MemoryBytes: 1 << (7 + rng.IntN(8))}
			withModel(t, s.slow(vfs.NewMemWith(vfs.DrawRules(rng.Int64N))), tuning, s.run)
		})
	}
}

type simulation struct {
	*model
	rng      *rand.Rand
	mem      *vfs.Mem
	faulty   *vfs.Faulty
	keys     int
	isTiered bool
}

// slow lets each call take some time, so that the steps of the simulation fall between those of the indexer.
func (s *simulation) slow(mem *vfs.Mem) vfs.FS {
	var calls atomic.Int64
	s.mem, s.faulty = mem, vfs.NewFaulty(mem)
	s.faulty.Add(vfs.Rule{Ops: vfs.AnyOp &^ vfs.OpClose, Before: func(vfs.Call) {
		time.Sleep(time.Duration(calls.Add(1)*7919%200) * time.Microsecond)
	}})
	return s.faulty
}

func (s *simulation) key() string {
	if s.rng.IntN(10) == 0 {
		return []string{"", "null"}[s.rng.IntN(2)]
	}
	return strconv.Itoa(s.rng.IntN(s.keys))
}

func (s *simulation) between(first, last int64) int64 { return first + s.rng.Int64N(last-first+1) }

func (s *simulation) run(m *model) {
	s.model = m
	for range 200 {
		if s.rng.IntN(4) == 0 {
			s.disturb()
		} else {
			s.produce()
		}
		time.Sleep(time.Duration(s.rng.IntN(1<<s.rng.IntN(19))) * time.Microsecond)

		q := Query{Key: []byte(s.key()), UpTo: s.bounds.End, Backward: s.rng.IntN(2) == 0, Limit: 1 << s.rng.IntN(9)}
		if s.rng.IntN(2) == 0 {
			q.From = s.between(0, q.UpTo)
			q.UpTo = s.between(q.From, q.UpTo)
		}
		if s.rng.IntN(3) == 0 {
			s.check(q)
		}
	}

	s.faulty.Clear()
	s.stalled.Store(false)
	s.isFull.Store(false)
	s.change(func() { s.unreadable = Span{} })
	s.commit()
	s.settle()
	for range 100 { // Look-ups find the damaged runs.
		if s.check(s.query("0")) == 0 {
			break
		}
		s.settle()
	}
	s.wantReady("0")
}

func (s *simulation) produce() {
	keys := make([]string, 1+s.rng.IntN(9))
	for i := range keys {
		keys[i] = s.key()
	}
	base := s.bounds.End
	if s.rng.IntN(150) == 0 {
		base += 1 << s.rng.IntN(36)
	}
	v := batchOf(base, keys...)
	s.add(v)

	switch s.rng.IntN(5) {
	case 0:
		s.Appended(v)
	case 1:
		if s.CatchUp() == nil {
			assert.Equal(s.t, "the table's end after CatchUp", s.snapshot().table.Next, s.bounds.End)
		}
	default:
		s.commit()
	}
}

func (s *simulation) disturb() {
	b := s.bounds
	switch s.rng.IntN(12) {
	case 0, 1:
		if i := len(s.stored) - 1 - s.rng.IntN(10); i >= 0 && s.stored[i].BaseOffset() >= b.LocalStart {
			s.truncate(s.stored[i].BaseOffset())
		}
	case 2:
		if !s.isTiered || b.LocalStart == b.Start {
			s.compact(func(v batch.View) bool { return v.NextOffset() < b.Committed && s.rng.IntN(3) > 0 })
		}
	case 3:
		b.LocalStart = s.between(b.LocalStart, b.Committed)
		if !s.isTiered || s.rng.IntN(4) == 0 {
			b.Start = b.LocalStart
		}
		s.change(func() { s.bounds = b })
	case 4, 5:
		s.restartOn(s.slow(s.mem.CrashClone(s.rng.Int64N)))
	case 6:
		if files := s.files(); len(files) > 0 {
			damage(s.mem, files[s.rng.IntN(len(files))], s.rng.Int64())
		}
	case 7:
		s.stalled.Store(s.rng.IntN(4) == 0)
		s.isFull.Store(s.rng.IntN(6) == 0)
	case 8:
		first := s.between(0, b.End)
		s.change(func() { s.unreadable = Span{first, first + s.rng.Int64N(3)} })
	case 9:
		const failing = vfs.OpCreate | vfs.OpWrite | vfs.OpRead | vfs.OpRename
		s.faulty.Add(vfs.Rule{Ops: failing, From: s.between(1, 9), Times: 1, Err: syscall.EIO})
	case 10:
		to := s.logDir + "0"
		assert.NoError(s.t, s.Move(to, func() error { return s.mem.Rename(s.logDir, to) }))
		assert.NoError(s.t, s.mem.SyncDir("/"))
		s.logDir = to
	case 11:
		assert.NoError(s.t, s.Remove())
		s.check(s.query(s.key()))
		s.Start(s.indexer, s.model)
	}
}
