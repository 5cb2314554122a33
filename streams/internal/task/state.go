// SPDX-License-Identifier: Apache-2.0

package task

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"gregor/streams/internal/plan"
	"gregor/streams/internal/store"
)

// maxFilters limits State.written. A store retains up to four segments, and more between commits.
const maxFilters = 8

// State is a task's view of a store: it reads its own writes, and sends each to
// the changelog. An error of the engine ends the task.
type State struct {
	Spec *plan.Store

	task     *Task
	layout   store.Layout
	buffer   *store.Buffer
	newest   *int64 // the greatest time of a window or version
	segments []int64
	scratch  []byte
	form     *int64

	lostBefore int64 // Retention has deleted the windows before this time. It is 0 if none is lost.

	limits    Limits
	keySuffix int // the bytes that the changelog adds to a key

	// written has the keys of the window segments that began in this task. It spares
	// the first record of each window a search in the engine.
	written map[int64]*store.KeyFilter
}

// State returns the task's view of a store.
func (t *Task) State(spec *plan.Store) *State {
	return Local(t, spec, func() *State {
		s := &State{
			Spec: spec, task: t, layout: spec.Layout, buffer: store.NewBuffer(t.config.Store(spec)), scratch: []byte{},
			written: map[int64]*store.KeyFilter{},
		}
		if s.layout.Kind != store.KeyValue {
			s.newest = t.TimeMark(spec.Name + newestSuffix)
		}
		if !spec.Global {
			s.form = t.form(spec)
		}
		s.keySuffix = len(s.layout.AppendChangelogKey(nil, nil))
		s.readLimits()
		if s.layout.Segmented() {
			var err error
			s.segments, err = store.Segments(s.buffer)
			s.Check(err)
			s.noteLostWindows()
		}
		t.states = append(t.states, s)
		return s
	})
}

// Check ends the task if reading the store gave an error.
func (s *State) Check(err error) {
	if err != nil {
		Abort(fmt.Errorf("%s: cannot read store %q: %w", s.Spec.Site, s.Spec.Name, err))
	}
}

// Get returns the entry of a key.
func (s *State) Get(key []byte) store.Entry {
	if s.lostBefore > 0 && s.layout.Valid(key) {
		s.requireWindows(s.layout.KeyTime(key))
	}
	if s.layout.Kind == store.Window && s.neverWritten(key) {
		return store.Entry{Key: key}
	}
	e, err := s.layout.Get(s.buffer, key)
	s.Check(err)
	return e
}

func (s *State) neverWritten(key []byte) bool {
	if !s.layout.Valid(key) {
		return false
	}
	segment := s.layout.Segment(s.layout.KeyTime(key))
	if filter := s.written[segment]; filter != nil {
		return filter.Lacks(key)
	}
	_, exists := slices.BinarySearch(s.segments, segment)
	return !exists
}

// Put writes an entry and logs it; a nil value deletes it. It borrows key and
// value, and returns a copy of the value that must not be changed.
// It fails the record in progress if the changelog would refuse the entry.
func (s *State) Put(key, value []byte, at int64, headers ...Header) []byte {
	if value == nil && s.layout.Kind != store.Versioned && !s.acceptsTime(at) {
		at = s.task.now // A restore does not look at the time of a deletion.
	}
	s.Admit(key, RecordSize(key, value, headers), at)
	kept := s.PutUnlogged(key, value, at)
	if s.Spec.Unlogged {
		s.task.Changed()
		return kept
	}
	*s.form |= formLogged
	s.scratch = s.layout.AppendChangelogKey(s.scratch[:0], key)
	s.task.Send(Output{
		Topic: s.Spec.Changelog, Partition: s.task.config.Partition, Key: s.scratch, Value: value, Headers: headers, Time: at,
		Store: s.Spec,
	})
	return kept
}

// PutUnlogged is Put without the changelog.
func (s *State) PutUnlogged(key, value []byte, at int64) []byte {
	if s.layout.Segmented() && value != nil {
		keyTime := s.layout.KeyTime(key)
		*s.newest = max(*s.newest, keyTime)
		segment := s.layout.Segment(keyTime)
		if i, ok := slices.BinarySearch(s.segments, segment); !ok {
			s.segments = slices.Insert(s.segments, i, segment)
			if s.layout.Kind == store.Window && len(s.written) < maxFilters {
				s.written[segment] = new(store.KeyFilter)
			}
		}
		if filter := s.written[segment]; filter != nil {
			filter.Add(key)
		}
	}
	e := store.Entry{Key: key, Value: value, Time: at}
	s.scratch = s.layout.AppendKey(s.scratch[:0], e)
	stored := s.layout.AppendValue(nil, e)
	s.buffer.Put(s.scratch, stored)
	return s.layout.Entry(s.scratch, stored).Value
}

// Range visits the entries between two keys of the engine, which in a
// key-value store are the entries' keys. It reads ahead in growing pages, so
// the caller may write to the store and keep the entries.
func (s *State) Range(from, to []byte) iter.Seq[store.Entry] {
	const firstPage, maxPage = 4, 512
	return func(yield func(store.Entry) bool) {
		var page []store.Entry
		for next, size := from, firstPage; to == nil || bytes.Compare(next, to) < 0; size = min(2*size, maxPage) {
			page = page[:0]
			s.Check(s.buffer.Scan(next, to, func(k, v []byte) bool {
				page = append(page, s.layout.Entry(k, v).Clone())
				return len(page) < size
			}))
			for _, e := range page {
				if !yield(e) {
					return
				}
			}
			if len(page) < size {
				return
			}
			next = append(s.layout.AppendKey(nil, page[size-1]), 0)
		}
	}
}

// Oldest returns the least time of a window that is still retained.
func (s *State) Oldest() int64 { return *s.newest - s.layout.Retention - s.layout.Slack + 1 }

// Windows returns the retained entries of a plain key with a time in [from, to].
func (s *State) Windows(key []byte, from, to int64) []store.Entry {
	if s.lostBefore > 0 {
		s.requireWindows(from)
	}
	found, err := s.layout.Windows(s.buffer, s.segments, key, max(from, s.Oldest()), to)
	s.Check(err)
	return found
}

// Version returns what a key of a versioned store had at a time. Before the
// retained history only the newest version is known (KIP-889).
func (s *State) Version(key []byte, at int64) store.Entry {
	if e := s.Get(key); e.Time <= at {
		return e
	}
	if at < *s.newest-s.layout.Retention {
		return store.Entry{}
	}
	e, err := s.layout.Version(s.buffer, key, at)
	s.Check(err)
	return e
}

// PutVersion writes a version unless it lies before the retained history, and
// deletes the versions of its key that ended before that.
//
// Differs from Kafka: a refused version is not logged, since compaction would keep it in place of the newest.
func (s *State) PutVersion(key, value []byte, at int64) bool {
	*s.newest = max(*s.newest, at)
	horizon := *s.newest - s.layout.Retention
	if at < horizon {
		return false
	}
	s.Put(key, value, at)
	var old [][]byte
	s.Check(s.layout.Versions(s.buffer, key, horizon, func(e store.Entry) bool {
		old = append(old, s.layout.AppendKey(nil, e))
		return true
	}))
	for i := 1; i < len(old); i++ {
		s.buffer.Put(old[i], nil)
	}
	return true
}

func (s *State) drain(w store.Writer) {
	s.buffer.Drain(w)
	if !s.layout.Segmented() {
		return
	}
	first := s.layout.FirstSegment(*s.newest)
	if expired, _ := slices.BinarySearch(s.segments, first); expired > 0 {
		store.DeleteSegments(w, first)
		for _, segment := range s.segments[:expired] {
			delete(s.written, segment)
		}
		s.segments = s.segments[expired:]
	}
}
