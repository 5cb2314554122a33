// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"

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

// Admit waits until the disk can take so many bytes, the partition gets another role, or its disk hangs. The caller holds no lock.
func (p *Partition) Admit(pacer Pacer, bytes int) Admission {
	log := p.log.Load()
	if pacer == nil || log == nil || bytes == 0 || !p.config.Load().Log.Durable {
		return Admission{}
	}

	dir := log.Dir()
	if dir.TryAdmit(bytes) {
		return Admission{dir: dir, bytes: bytes}
	}

	before := p.role.Load()
	wanted := func() bool {
		now := p.role.Load()
		return now.epoch == before.epoch && now.leads == before.leads && now.follows == before.follows && !p.Unavailable()
	}
	pacer.Hold(func(ctx context.Context) { dir.Admit(ctx, bytes, wanted) })
	return Admission{dir: dir, bytes: bytes, held: true}
}
