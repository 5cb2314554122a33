// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"time"

	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/query"
	"gregor/streams/internal/store"
)

// Instance is what queries need of a *run.Instance.
type Instance interface {
	ServeLookups(*plan.Store, http.Handler)
	Partitions(*plan.Store) (keys, tasks int32)
	Read(context.Context, *plan.Store, query.Request, func(store.Entry) bool) error
}

// View reads the committed state of a store. It is safe for concurrent use, because each query has its own variables.
type View struct {
	// Stale is how long ago a standby must have been up to date in order to answer.
	Stale time.Duration

	instance Instance
	state    *stored
	err      error
}

// Query returns a view. If the topology has no such store, its methods say so.
func (t *Topology) Query(in Instance, s Store) View {
	state := t.connected[s]
	if state == nil {
		return View{err: errNoStore}
	}
	return View{instance: in, state: state}
}

// RequireWindows returns a view whose methods fail unless the store has windows.
func (v View) RequireWindows() View {
	if v.err == nil && !v.state.spec.Layout.Segmented() {
		v.err = errors.New("WindowsOf needs the store of a windowed aggregation, or a WindowStore")
	}
	return v
}

// Get decodes the value of a key, and reports whether it has one.
func (v View) Get(ctx context.Context, k, into Ref) (ok bool, err error) {
	if v.err != nil || v.state.key.IsNil(k) {
		return false, v.err
	}
	key, err := v.state.key.Append(nil, k)
	if err != nil {
		return false, err
	}

	partitions, _ := v.instance.Partitions(v.state.spec)
	q := query.Request{Partition: v.state.partition(key, partitions), Key: append([]byte{}, key...), Stale: v.Stale}
	var found []byte
	err = v.instance.Read(ctx, v.state.spec, q, func(e store.Entry) bool {
		found = e.Value
		return true
	})
	if err != nil || found == nil {
		return false, err
	}

	err = v.state.value.Decode(found, into)
	return err == nil, err
}

// All visits all entries, and lends their keys and values. With an error, both may be nil.
func (v View) All(ctx context.Context) iter.Seq2[Record, error] {
	return v.within(ctx, nil)
}

// Range is All for the keys from first to last, inclusive.
func (v View) Range(ctx context.Context, first, last Ref) iter.Seq2[Record, error] {
	var from, to []byte
	if v.err == nil {
		from, v.err = v.state.key.Append([]byte{}, first)
	}
	if v.err == nil {
		to, v.err = v.state.key.Append([]byte{}, last)
	}
	if v.err != nil {
		return v.within(ctx, nil)
	}
	return v.within(ctx, rangeOf(v.state.spec.Layout, from, to))
}

// rangeOf returns the range between two encoded keys.
func rangeOf(l store.Layout, first, last []byte) *store.Range {
	r := store.Everything()
	r.First = append([]byte{}, l.PlainKey(first)...)
	r.Last = append([]byte{}, l.PlainKey(last)...)
	if !l.Segmented() {
		return &r
	}
	r.From = store.Start(first)
	if to := store.Start(last); !time.UnixMilli(to).IsZero() {
		r.To = to
	}
	return &r
}

// within visits the entries in a range, or all if that is nil.
func (v View) within(ctx context.Context, bounds *store.Range) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		if v.err != nil {
			yield(Record{}, v.err)
			return
		}

		var err error
		more := true
		r := Record{Key: v.state.key.New(), Value: v.state.value.New()}
		first, end := v.partitionsOf(bounds)
		for p := first; p < end && more && err == nil; p++ {
			q := query.Request{Partition: p, Range: bounds, Stale: v.Stale}
			err = v.instance.Read(ctx, v.state.spec, q, func(e store.Entry) bool {
				err := v.decode(e, &r)
				if err == nil {
					err = ctx.Err()
				}
				more = yield(r, err) && err == nil
				return more
			})
		}
		if err != nil && more {
			yield(Record{}, err)
		}
	}
}

// partitionsOf returns the interval of the partitions that may have entries in a range.
func (v View) partitionsOf(bounds *store.Range) (first, end int32) {
	spec := v.state.spec
	keys, tasks := v.instance.Partitions(spec)
	if bounds == nil || !spec.Layout.Segmented() || !bounds.HasOneKey() {
		return 0, tasks
	}
	first = format.Partition(bounds.First, keys)
	return first, first + 1
}

func (v View) decode(e store.Entry, into *Record) error {
	into.Time = timeOf(e.Time)
	if err := v.state.key.Decode(e.Key, into.Key); err != nil {
		v.state.value.Clear(into.Value)
		return err
	}
	return v.state.value.Decode(e.Value, into.Value)
}
