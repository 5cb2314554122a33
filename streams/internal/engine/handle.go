// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"gregor/streams/internal/cache"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

// Handle is a store as one processor uses it in one task. A value that it returns lasts until its next call.
type Handle struct {
	// Key and Value are the arguments of the methods. The caller writes them before each call.
	Key, Value Ref

	get lookup

	// The other fields, and Value, are set only for a Declaration. Tables can only be read.
	entries *cache.Cache
	keys    *serde.Coder
	expires bool
}

// Scan visits entries. Their keys and values last until the next call of the handle.
type Scan func(yield func(k, v Ref) bool)

// Handle returns a store that the processor was given.
func (p *Processor) Handle(s Store) *Handle {
	h := p.stores[s]
	if h == nil {
		p.misuse("it uses a store that it was not given: add the store to the arguments of Process")
	}
	return h
}

func (t *Table) connect(c *Call, n *plan.Node) func(*task.Task) *Handle {
	t.readBy(c, n)
	return func(tk *task.Task) *Handle { return &Handle{Key: t.key.Variable(tk), get: t.reader(tk)} }
}

func (g *Global) connect(c *Call, _ *plan.Node) func(*task.Task) *Handle {
	c.owns(g.topology)
	return func(t *task.Task) *Handle { return &Handle{Key: g.stored.key.Variable(t), get: g.reader(t)} }
}

// writable returns the handle of a processor's own store.
func (s *stored) writable(t *task.Task) *Handle {
	h := &Handle{Key: s.key.Variable(t), Value: s.value.Variable(t), entries: s.cache(t), keys: s.key.Coder(t)}
	h.get = func(k Ref, asOf int64) (Ref, int64, bool) {
		at, ok := h.entries.Get(h.encode(k), asOf, h.Value)
		return h.Value, at, ok
	}
	return h
}

func (h *Handle) encode(k Ref) []byte {
	if h.keys.IsNil(k) {
		task.Raise(task.Encoding, serde.ErrNil)
	}
	return h.keys.Bytes(k)
}

// KeyBytes returns the encoding of Key, which the caller may keep.
func (h *Handle) KeyBytes() []byte { return bytes.Clone(h.encode(h.Key)) }

// Get returns the value of Key.
func (h *Handle) Get() (Ref, bool) {
	v, _, ok := h.get(h.Key, cache.Latest)
	return v, ok
}

// GetAt is Get for the version at a time.
func (h *Handle) GetAt(at time.Time) (Ref, bool) {
	v, _, ok := h.get(h.Key, task.Millis(at))
	return v, ok
}

// GetWindow is Get for a window that starts at the given time, and may have expired.
func (h *Handle) GetWindow(start time.Time) (Ref, bool) {
	key := h.encode(h.Key)
	if start.UnixMilli() < h.entries.Listed().Oldest() {
		return nil, false
	}

	_, ok := h.entries.Get(key, cache.Latest, h.Value)
	return h.Value, ok
}

// CheckStart fails the record in progress if no window can start at a time.
func CheckStart(start time.Time) { validTime(task.Processing, start) }

// Set gives Key a copy of Value.
func (h *Handle) Set(p *Processor) {
	now := p.write()
	if streamTime := p.task.StreamTime(); h.expires && streamTime >= 0 {
		now.Time = streamTime
	}
	h.entries.Set(h.entries.Entry(h.encode(h.Key)), h.Value, now.Time, now)
}

// Delete removes Key.
func (h *Handle) Delete(p *Processor) {
	now := p.write()
	h.entries.Delete(h.entries.Entry(h.encode(h.Key)), now.Time, now)
}

// Between visits the entries from one encoded key to just before another. A nil key is no bound.
func (h *Handle) Between(from, to []byte) Scan {
	return func(yield func(k, v Ref) bool) { h.present(h.entries.Listed().Range(from, to), yield) }
}

// Prefix visits the entries whose encoded keys begin with that of Key.
func (h *Handle) Prefix() Scan {
	from := h.KeyBytes()
	return h.Between(from, store.PrefixEnd(from))
}

// Windows visits the windows of the plain key in Key that start from first to last, inclusive.
func (h *Handle) Windows(first, last time.Time, yield func(k, v Ref) bool) {
	key := h.entries.State.Spec.Layout.PlainKey(h.encode(h.Key))
	h.present(slices.Values(h.entries.Listed().Windows(key, task.Millis(first), task.Millis(last))), yield)
}

// present visits the current values of the listed keys.
func (h *Handle) present(listed iter.Seq[store.Entry], yield func(k, v Ref) bool) {
	for e := range listed {
		if h.entries.Current(e, h.Value) && !yield(h.keys.Stored(h.entries.State, e.Key, e.Key), h.Value) {
			return
		}
	}
}
