// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"runtime"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// libraryStorage is the raftStorage as Raft's library reads it. The library panics if Entries
// returns an error that it does not define, even where the follower could get a snapshot
// instead. So an entry that is applied and cannot be read counts as compacted, and a new
// snapshot replaces it. If an entry that is not applied yet cannot be read, the node stops
// (see recoverPanic).
type libraryStorage struct {
	*raftStorage
	core *core
}

// maxEntries bounds what one call reads, so that damage in later entries has no effect before
// these are needed.
const maxEntries = 1024

func (r libraryStorage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	hi = min(hi, lo+maxEntries)
	out, err := r.raftStorage.Entries(lo, hi, maxSize)
	if err == nil || errors.Is(err, raft.ErrCompacted) || errors.Is(err, raft.ErrUnavailable) {
		return out, err
	}
	if lo > r.core.applied {
		return nil, err
	}
	hi = min(hi, r.core.applied+1)
	if r.core.unreadableUpTo < hi-1 {
		r.core.unreadableUpTo, r.core.unreadableCause = hi-1, err
	}
	return nil, raft.ErrCompacted
}

// Snapshot requests a new snapshot if the newest ends before the unreadable entries.
func (r libraryStorage) Snapshot() (*pb.Snapshot, error) {
	if r.core.unreadableUpTo > r.lastSnapshot().index && r.snapshotDamage == nil {
		r.snapshotDamage = fmt.Errorf("entries for a controller that is behind do not read, so it gets a snapshot: %w", r.core.unreadableCause)
	}
	return r.raftStorage.Snapshot()
}

// raftPanic is a message that the library logs before it panics.
type raftPanic string

func (p raftPanic) Error() string { return "raft: " + string(p) }

// recoverPanic runs f and returns a panic of Raft's library as an error. The library panics
// on failed reads and invalid input, because it has no other way to report them. Its state is
// unknown afterwards, so the node must stop. Violated invariants and runtime errors are bugs,
// and panic again.
func recoverPanic(f func() error) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case runtime.Error:
			panic(p)
		case error:
			err = p
		default:
			panic(p)
		}
	}()
	return f()
}
