// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"maps"
	"slices"
	"sync"
)

// A directory may have tens of thousands of logs, of which few are written. A pass over all of them takes
// milliseconds and delays requests, so frequent background work visits only the busy ones.

// sortedLogs is the list of the open logs, which is sorted once, at its first use.
type sortedLogs func() []*Log

// openLogs returns all open logs by name, including future logs. The caller must not change the list.
func (d *Dir) openLogs() []*Log {
	d.logs.mu.Lock()
	logs := d.openLogsLocked()
	d.logs.mu.Unlock()
	return logs()
}

// openLogsLocked leaves the sorting to its result, so that it happens without the lock.
func (d *Dir) openLogsLocked() sortedLogs {
	if d.logs.sorted != nil {
		return d.logs.sorted
	}
	logs := slices.AppendSeq(make([]*Log, 0, len(d.logs.open)+len(d.logs.futures)), maps.Values(d.logs.open))
	for _, f := range d.logs.futures {
		if f.log != nil {
			logs = append(logs, f.log)
		}
	}
	d.logs.sorted = sync.OnceValue(func() []*Log {
		slices.SortFunc(logs, func(a, b *Log) int { return compareNames(a.name, b.name) })
		return logs
	})
	return d.logs.sorted
}

// busyLogs are those that were appended to within DirConfig.IdleClose, or have records to flush.
type busyLogs struct {
	mu   sync.Mutex // a leaf
	logs map[*Log]struct{}
}

// add and remove are called with the log's lock held.
func (b *busyLogs) add(l *Log) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.logs == nil {
		b.logs = map[*Log]struct{}{}
	}
	b.logs[l] = struct{}{}
}

func (b *busyLogs) remove(l *Log) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.logs, l)
}

func (b *busyLogs) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.logs)
}

func (b *busyLogs) all() []*Log {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.AppendSeq(make([]*Log, 0, len(b.logs)), maps.Keys(b.logs))
}
