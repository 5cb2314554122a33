// SPDX-License-Identifier: Apache-2.0

// Package query reads committed state, here or at the instance that has it.
package query

import (
	"bytes"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/streams/internal/plan"
	"gregor/streams/internal/store"
)

// ErrUnavailable says that no reachable instance has the state now.
var ErrUnavailable = errors.New("the state is not available")

const pageBytes = 64 << 10

// Request reads one partition of a store.
type Request struct {
	Store     string
	Partition int32
	Key       []byte        // nil for several entries
	Range     *store.Range  `json:",omitempty"` // nil for all
	Stale     time.Duration // how far a standby may be behind
}

// Local holds the parts of stores that this instance answers for. It is safe for concurrent use.
type Local struct {
	offers  sync.Map // place → *Offer
	lookups sync.Map // name of a store → lookup
}

type place struct {
	store     string
	partition int32
}

// Offer is a part of a store that queries may read.
type Offer struct {
	layout   store.Layout
	standby  bool
	caughtUp atomic.Int64 // Unix milliseconds

	mu     sync.RWMutex
	reader store.Reader // nil once withdrawn
}

// Offer opens a part to queries.
func (l *Local) Offer(s *plan.Store, partition int32, r store.Reader, standby bool) *Offer {
	o := &Offer{layout: s.Layout, standby: standby, reader: r}
	l.offers.Store(place{s.Name, partition}, o)
	return o
}

// CaughtUp records when a standby had all of its changelog.
func (o *Offer) CaughtUp(at time.Time) { o.caughtUp.Store(at.UnixMilli()) }

// Withdraw waits for reads in progress, and refuses further ones.
func (o *Offer) Withdraw() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reader = nil
}

func (o *Offer) use(read func(store.Reader) error) error {
	o.mu.RLock()
	defer o.mu.RUnlock()
	if o.reader == nil {
		return ErrUnavailable
	}
	return read(o.reader)
}

// Get implements store.Reader.
func (o *Offer) Get(key []byte) (value []byte, err error) {
	err = o.use(func(r store.Reader) error {
		value, err = r.Get(key)
		return err
	})
	return value, err
}

// Scan implements store.Reader. It copies a page at a time, so that a slow caller holds up no task.
func (o *Offer) Scan(from, to []byte, yield func(key, value []byte) bool) error {
	for size := pageBytes; size >= pageBytes; {
		var page []store.Entry
		size = 0
		err := o.use(func(r store.Reader) error {
			return r.Scan(from, to, func(key, value []byte) bool {
				page = append(page, store.Entry{Key: key, Value: value}.Clone())
				size += len(key) + len(value)
				if size >= pageBytes {
					from = append(bytes.Clone(key), 0)
				}
				return size < pageBytes
			})
		})
		if err != nil {
			return err
		}
		for _, e := range page {
			if !yield(e.Key, e.Value) {
				return nil
			}
		}
	}
	return nil
}

// Read visits the entries that q asks for until yield returns false.
func (l *Local) Read(q Request, yield func(store.Entry) bool) error {
	found, _ := l.offers.Load(place{q.Store, q.Partition})
	o, ok := found.(*Offer)
	if !ok || (o.standby && (o.caughtUp.Load() == 0 || time.Since(time.UnixMilli(o.caughtUp.Load())) >= q.Stale)) {
		return ErrUnavailable
	}
	if q.Range != nil {
		return o.layout.Within(o, *q.Range, yield)
	}
	if q.Key == nil {
		return o.layout.All(o, yield)
	}
	e, err := o.layout.Get(o, q.Key)
	if err == nil && e.Value != nil {
		yield(e)
	}
	return err
}
