// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
)

// TestVoteAfterFailedSync: a node whose disk did not take a vote, and that
// starts again, reads it from memory and may answer by it. A power cut then does
// not take it back.
func TestVoteAfterFailedSync(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	if err := mem.MkdirAll(simDir); err != nil {
		t.Fatal(err)
	}
	if err := mem.SyncFS("/"); err != nil {
		t.Fatal(err)
	}
	disk := vfs.NewFaulty(mem)
	dir := meta.UUID{5: 1}
	s := newState(disk, simDir, bootstrapState{
		node:      1,
		directory: dir,
		raftID:    RaftID(1, dir),
		cluster:   "c",
		voters:    []Voter{{ID: 1, Directory: dir}},
	})
	if err := s.save(1, 0, 0); err != nil {
		t.Fatal(err)
	}
	lift := disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: StateFile, Err: syscall.EIO})
	if err := s.save(2, 7, 0); !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	lift()
	if err := s.close(); err != nil {
		t.Fatal(err)
	}
	s, _, err := openState(disk, simDir)
	if err != nil {
		t.Fatal(err)
	}
	if s.hard.term != 2 || s.hard.vote != 7 {
		t.Fatalf("memory holds %+v: the test sees nothing", s.hard)
	}
	if _, err := (&raftStorage{fs: disk, dir: simDir, log: &fakeLog{}, state: s}).open(); err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(20) {
		after, _, err := openState(mem.CrashClone(rand.New(rand.NewPCG(seed, 1)).Int64N), simDir)
		if err != nil || after.hard.term != 2 || after.hard.vote != 7 {
			t.Fatalf("seed %d: %+v %v", seed, after, err)
		}
	}
}
