// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/storage"
)

// Producers, fetchers and mirrors can append faster than a disk writes, so each of their appends is admitted first
// (storage/backlog.go). Coordinators are not held back: they write little, and groups and transactions wait for them.

// Pacer is a caller of Append that may be held back.
type Pacer interface {
	// Hold calls wait, with a context that ends when the append is to go ahead anyway.
	Hold(wait func(context.Context))
}

// Within is a Pacer that waits for as long as its context lasts.
type Within struct{ context.Context }

// Hold implements Pacer.
func (w Within) Hold(wait func(context.Context)) { wait(w.Context) }

// Admission is the turn of one append. The zero value is that of an append which needs none.
type Admission struct {
	dir   *storage.Dir
	bytes int
	// held reports that the append has waited.
	held bool
}

// End follows the append.
func (a Admission) End() {
	if a.dir != nil {
		a.dir.EndAdmission(a.bytes)
	}
}

// Admit waits until the disk can take so many bytes, or the partition gets another role. If the disk hangs meanwhile, Admit
// fails, and the caller must not append. The caller holds no lock.
func (p *Partition) Admit(pacer Pacer, bytes int) (Admission, error) {
	return p.refuseIfHanging(p.admit(pacer, bytes, bytes, false))
}

// refuseIfHanging ends the admission of an append that has waited for a disk that hangs. The page cache could still take the
// append, so nothing else would keep the backlog from filling the memory.
func (p *Partition) refuseIfHanging(a Admission) (Admission, error) {
	if a.held && p.Unavailable() {
		a.End()
		return Admission{}, kerr.NotLeaderForPartition
	}
	return a, nil
}

// admit waits for the bytes of a whole turn if those of the append are not admitted at once. passesStalls is that of a Turn.
func (p *Partition) admit(pacer Pacer, bytes, turn int, passesStalls bool) Admission {
	log := p.log.Load()
	if pacer == nil || log == nil || bytes == 0 || !p.config.Load().Log.Durable {
		return Admission{}
	}

	dir := log.Dir()
	passesStalls = passesStalls || p.config.Load().Log.AllButOne
	if dir.TryAdmit(bytes) || (passesStalls && dir.TryAdmitInStall(bytes)) {
		return Admission{dir: dir, bytes: bytes}
	}

	before := p.role.Load()
	wanted := func() bool {
		if passesStalls && dir.HasStallRoom() {
			return false
		}
		now := p.role.Load()
		return now.epoch == before.epoch && now.leads == before.leads && now.follows == before.follows && !p.Unavailable()
	}
	pacer.Hold(func(ctx context.Context) { dir.Admit(ctx, turn, wanted) })
	return Admission{dir: dir, bytes: turn, held: true}
}

// turnBytes is how much of a request or an answer is admitted after one wait, unless a single append is larger.
const turnBytes = 1 << 20

// Turn lets the appends of one request or answer wait together. A follower with a hundred small batches would otherwise wait
// a hundred times behind all other writers. End follows the last append. With a nil Turn each append waits by itself.
type Turn struct {
	// Left is at least the size of the appends that are still to come.
	Left int
	// passesStalls gives every append the backlog's room for stalls. It is set for a fetcher that has a topic with
	// gregor.flush.replicas=all-but-one, which would otherwise wait behind the other topics, such as that of the offsets.
	passesStalls bool

	// admission is that of the last wait, of whose bytes unused are left.
	admission Admission
	unused    int
}

// admit is Partition.Admit for the next append.
func (t *Turn) admit(p *Partition, pacer Pacer, bytes int) (Admission, error) {
	if t == nil {
		return p.Admit(pacer, bytes)
	}

	t.Left -= bytes
	if t.admission.held && t.admission.dir == p.dir() && bytes <= t.unused {
		t.unused -= bytes
		return p.refuseIfHanging(Admission{held: true})
	}

	t.End() // Nobody keeps the room of one disk while waiting for it again, or for another.
	a := p.admit(pacer, bytes, max(bytes, min(bytes+t.Left, turnBytes)), t.passesStalls)
	if !a.held {
		return a, nil
	}
	t.admission, t.unused = a, a.bytes-bytes
	return p.refuseIfHanging(Admission{held: true})
}

// End gives back what was admitted.
func (t *Turn) End() {
	t.admission.End()
	t.admission = Admission{}
}

// watchAppend lets the node notice if an append blocks that acknowledgements of gregor.flush.replicas=all-but-one wait for.
// passesStalls is that of a Turn.
func (p *Partition) watchAppend(passesStalls bool) storage.AppendWatch {
	log := p.log.Load()
	if log == nil || (!passesStalls && !p.config.Load().Log.AllButOne) {
		return storage.AppendWatch{}
	}
	return log.Dir().WatchAppend()
}
