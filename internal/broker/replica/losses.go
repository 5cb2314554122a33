// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
)

// Place is a hosted partition by the id of its topic.
type Place struct {
	Topic     meta.UUID
	Partition int32
}

// Loss is a partition whose log may lack records. Gone means that it lacks all of them, or is an
// older copy, and that another replica may have them: this replica must not lead before that one, which would
// otherwise truncate its log.
type Loss struct {
	Place
	Gone bool
}

// Losses returns the partitions hosted here whose logs may lack acknowledged records after
// an unclean stop, or in an outdated directory: see mayLack.
// They are reported with the broker's registration, once
// Apply has seen everything that was committed.
func (t *Table) Losses() []Loss {
	var out []Loss
	for _, p := range t.All() {
		if p.mayLack() {
			out = append(out, Loss{Place{p.id, p.index}, p.isGone()})
		}
	}
	return out
}

// LostItsFolder tells whether this start has not found the folder of the log, although the log had records.
func (p *Partition) LostItsFolder() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.standing.LostItsFolder()
}

// HasOnlyLostOffsets tells whether this start has found none of the log's records, and no other replica has supplied any.
func (p *Partition) HasOnlyLostOffsets() bool {
	log := p.log.Load()
	if log == nil || !log.WasRecoveredEmpty() {
		return false
	}
	return missing.NewSet(p.Damage().Lost).Covers(missing.Between(log.Start(), log.End()))
}

func (p *Partition) isGone() bool {
	s := p.membership.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	return s != nil && len(s.replicas) > 1 && (p.emptyLog.Load() || p.standing.IsGone())
}

// mayLack tells whether the log may lack a record that was acknowledged while this replica was in sync.
func (p *Partition) mayLack() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	log := p.log.Load()
	if p.offline || log == nil {
		return true
	}

	// The log is asked only if its answer matters. An append that hangs holds its lock, and would hold up the registration.
	open := partition.OpenLog{Dir: log.Dir().ID(), Durable: p.config.Load().Log.Durable}
	if p.standing.MayLack(open) {
		return true
	}
	open.LostDurable = true
	return p.standing.MayLack(open) && lostDurable(log.Recovery())
}

// lostDurable does not count damage that valid batches follow, which is repaired in place, also by a leader.
func lostDurable(r storage.Recovery) bool { return r.LostCommits || r.DamagedEnd }

// Locations yields every hosted partition and the id of the directory that its log
// is in, where it has one.
func (t *Table) Locations(yield func(Place, meta.UUID) bool) {
	for _, p := range t.All() {
		if l := p.log.Load(); l != nil && !yield(Place{p.id, p.index}, l.Dir().ID()) {
			return
		}
	}
}
