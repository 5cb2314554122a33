// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"bytes"
	"time"

	"gregor/streams/internal/cache"
	"gregor/streams/internal/format"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

// Distinct passes on the first record of each key in a period.
//
// It stores the origin of each first record. Without exactly-once, the
// store may know a record that is read again after a crash, and whose output was
// lost: such a record must not count as its own duplicate.
func (s *Stream) Distinct(c *Call, name string, within time.Duration) *Stream {
	s = s.withOptions(c).byKey(c, name, 0)
	s.topology.keepNullKeys(s.node)
	out, period := s.sameRecords(c), c.millis("the period", within, time.Millisecond)
	seen := newStored(c, out.node, c.store(name, "", store.Layout{}, c.storage()), serdes{s.key, rawBytes})
	s.feed(c, out.node, func(t *task.Task) flow {
		next := out.open(t)
		entries := seen.cache(t)
		keys := seen.key.Coder(t)
		streamTime := t.TimeMark(name + "/t")
		entries.ExpireBefore(func() int64 { return *streamTime - period })
		var origin task.Origin
		var first, encoded []byte
		passed := map[string]bool{} // These keys were passed on for origin, which may yield several records.
		return func(k, v Ref, m meta) {
			if m.null != 0 {
				next(k, v, m)
				return
			}
			if o := t.Origin(); o != origin || o.Offset < 0 {
				origin = o
				encoded = append(format.AppendInt64(encoded[:0], o.Offset), o.Topic...)
				clear(passed)
			}
			key := keys.Bytes(k)
			entries.State.AdmitTime(key, m.Time)
			*streamTime = max(*streamTime, m.Time)
			at, known := entries.Get(key, cache.Latest, &first)
			// An entry from the future was also written before a crash.
			replayed := at > *streamTime || (origin.Offset >= 0 && bytes.Equal(first, encoded))
			if known && (!replayed || passed[string(key)]) {
				t.Drop(out.node, task.Duplicate)
				return
			}
			entries.Set(entries.Entry(key), &encoded, *streamTime, m.Stamp)
			passed[string(key)] = true
			next(k, v, m)
		}
	})
	return out
}
