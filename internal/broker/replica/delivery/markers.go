// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"time"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/inflight"
)

// Only a fetch passes transaction markers. So a group whose last worker stops after its last job would stand before the markers of
// those jobs. They would count as lag, and as lost jobs once retention has deleted them, when nothing can tell any more what they
// were. A share partition without sessions therefore passes them before it ends, and waits for those of open transactions.

func isEmpty(w *inflight.Window) bool { return w.Stats().Runs == 0 && !w.Dirty() }

// passMarkers reports whether the share partition has no sessions, no unfinished records, and no markers to pass or to wait for.
func (p *partition) passMarkers() (isAtRest bool, _ error) {
	p.stopAwaitingMarkers()
	from, isIdle := p.idleAt()
	if !isIdle || p.log.Importing() { // A link or a restore sets the start offsets of the partition.
		return isIdle, nil
	}

	stable := p.log.LastStable() // The markers of all transactions below it are below the next reading.
	end := p.log.HighWatermark()
	if next := p.log.SkipMarkers(from, end); next > from {
		return false, p.archiveBelow(next)
	}
	if from < end || stable >= end {
		return true, nil
	}

	p.awaitsMarkers = p.log.AwaitReadable(replica.ReadCommitted, stable, 0, p.work)
	if p.log.LastStable() != stable {
		p.work.Wake(0)
		return false, nil
	}
	return !p.awaitsMarkers, nil
}

// idleAt returns the start offset of a share partition that has neither sessions nor unfinished records.
func (p *partition) idleAt() (offset int64, isIdle bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sessions > 0 || p.window == nil || !isEmpty(p.window) {
		return 0, false
	}
	return p.window.End(), true
}

// archiveBelow first reads the stored state again, because an operator may have moved the empty group meanwhile.
func (p *partition) archiveBelow(offset int64) error {
	p.mu.Lock()
	p.joins++
	p.mu.Unlock()
	if err := p.synchronize(); err != nil {
		return err
	}
	p.change(p.settings(), func(w *inflight.Window, _ time.Time) { w.Trim(offset) })
	return nil
}

func (p *partition) stopAwaitingMarkers() {
	if p.awaitsMarkers {
		p.log.Forget(p.work)
		p.awaitsMarkers = false
	}
}
