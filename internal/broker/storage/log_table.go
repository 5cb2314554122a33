// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync"
	"sync/atomic"
)

// logTable says which logs a directory has. A name is in at most one of open and onDisk.
type logTable struct {
	// compared counts the logs without records that Open has found in the catalogue.
	compared atomic.Int64

	// mu is a leaf. It also guards the offsets of offsetCheckpoints, which describe the same logs.
	mu      sync.Mutex
	open    map[Name]*Log
	onDisk  map[Name]*cataloguedLog // found at start and not opened yet
	futures map[Name]*future        // logs that are being moved to this directory
	sorted  sortedLogs              // nil after a change of open or futures
	closing bool
}

func (t *logTable) init() {
	t.open, t.onDisk, t.futures = map[Name]*Log{}, map[Name]*cataloguedLog{}, map[Name]*future{}
}

// find returns the open log of a name, or else its entry in the catalogue. Both may be nil.
func (t *logTable) find(n Name) (*Log, *cataloguedLog) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.open[n], t.onDisk[n]
}

// hasLocked does not count a future log.
func (t *logTable) hasLocked(n Name) bool {
	_, isUnopened := t.onDisk[n]
	return isUnopened || t.open[n] != nil
}

// add returns the log that the table then has. If another goroutine has opened that log meanwhile, it returns the other.
func (t *logTable) add(l *Log) *Log {
	t.mu.Lock()
	defer t.mu.Unlock()
	if other := t.open[l.name]; other != nil {
		return other
	}
	t.open[l.name], t.sorted = l, nil
	delete(t.onDisk, l.name)
	return l
}

// remove takes a name out of the table, and returns its log if that was open. It fails once the directory is closing.
func (t *logTable) remove(n Name) (open *Log, wasUnopened bool, _ error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closing {
		return nil, false, ErrClosed
	}

	open = t.open[n]
	_, wasUnopened = t.onDisk[n]
	delete(t.open, n)
	delete(t.onDisk, n)
	t.sorted = nil
	return open, wasUnopened, nil
}

func (t *logTable) noteOnDisk(n Name) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.onDisk[n] = nil
}
