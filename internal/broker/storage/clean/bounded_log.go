// SPDX-License-Identifier: Apache-2.0

package clean

// Bounded returns a Log of which nothing at or above an offset is cleaned, or taken as the reason to remove a record.
// A backup needs that: a tombstone must not vanish before it is uploaded, and a value must not be removed in favour
// of one that a backup point lacks.
func Bounded(l Log, bound int64) Log { return boundedLog{l, bound} }

type boundedLog struct {
	Log
	bound int64
}

// StableBound stops the cleaner as an open transaction does.
func (b boundedLog) StableBound() int64 {
	if open := b.Log.StableBound(); open >= 0 {
		return min(open, b.bound)
	}
	return b.bound
}

// KeepingTombstones returns a Log that keeps its tombstones and transaction markers from an offset on, however old they are.
func KeepingTombstones(l Log, from int64) Log { return keepingLog{l, from} }

type keepingLog struct {
	Log
	from int64
}

func (k keepingLog) KeepTombstonesFrom() int64 { return k.from }
