// SPDX-License-Identifier: Apache-2.0

package storage

import "sync/atomic"

// Version lets observers skip logs in which nothing has happened. Several logs may share one.
//
// The lowest bit tells that the value was observed. Only then is it raised, so most appends only read it.
type Version struct{ n atomic.Uint32 }

// Observe returns a value that differs from the next result if Raise is called in between.
func (v *Version) Observe() uint32 {
	if n := v.n.Load(); n&1 == 1 {
		return n
	}
	return v.n.Or(1) | 1
}

// Raise is called after a change has become visible. v may be nil.
func (v *Version) Raise() {
	if v == nil {
		return
	}
	if n := v.n.Load(); n&1 == 1 {
		v.n.CompareAndSwap(n, n+1) // it fails only if another change has raised it
	}
}

// Watch raises v now, and after each change of the log's start, end, size or configuration.
func (l *Log) Watch(v *Version) {
	l.version.Store(v)
	l.changed()
}

func (l *Log) changed() { l.version.Load().Raise() }
