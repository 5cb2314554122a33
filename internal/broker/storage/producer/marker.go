// SPDX-License-Identifier: Apache-2.0

package producer

import "gregor/internal/protocol/batch"

// Marker is the content of a control batch that ends a transaction.
type Marker struct {
	Abort            bool
	CoordinatorEpoch int32
	Timestamp        int64
}

// ParseMarker reads the marker in a control batch; ok is false if there is none (compaction has
// removed it, or the batch is of another kind).
func ParseMarker(v batch.View) (m Marker, ok bool) {
	b := v.Records()
	if v.Count() < 1 || len(b) == 0 {
		return m, false
	}
	next := func() int64 {
		var u uint64
		for shift := 0; len(b) > 0 && shift < 64; shift += 7 {
			c := b[0]
			b = b[1:]
			u |= uint64(c&0x7f) << shift
			if c < 0x80 {
				return int64(u>>1) ^ -int64(u&1)
			}
		}
		return -1
	}
	next() // length
	if len(b) == 0 {
		return m, false
	}
	b = b[1:] // attributes
	m.Timestamp = v.BaseTimestamp() + next()
	next() // offset delta
	if n := next(); n < 4 || n > int64(len(b)) {
		return m, false
	} else {
		kind := int16(b[2])<<8 | int16(b[3])
		if kind != 0 && kind != 1 {
			return m, false
		}
		m.Abort = kind == 0
		b = b[n:]
	}
	if n := next(); n < 6 || n > int64(len(b)) {
		return m, false
	}
	m.CoordinatorEpoch = int32(b[2])<<24 | int32(b[3])<<16 | int32(b[4])<<8 | int32(b[5])
	return m, true
}
