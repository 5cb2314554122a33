// SPDX-License-Identifier: Apache-2.0

// Package offsets stores the positions of source connectors, in a topic or in a file.
package offsets

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"gregor/internal/service/connect/position"
)

// Entry is a position as it is stored. A nil Value deletes it.
type Entry struct{ Key, Value []byte }

// Store keeps entries durably. It is safe for concurrent use.
type Store interface {
	// Read returns the latest entry of each of a connector's keys, oldest first.
	Read(ctx context.Context, connector string) ([]Entry, error)
	Write(ctx context.Context, entries []Entry) error
}

// index holds the latest entries by connector and raw key.
type index map[string]map[string]timedEntry

type timedEntry struct {
	Entry
	time int64
}

// put ignores keys that are not positions, as Kafka does.
func (x index) put(e Entry, time int64) {
	connector, _, err := position.DecodeKey(e.Key)
	if err != nil {
		return
	}
	if x[connector] == nil {
		x[connector] = map[string]timedEntry{}
	}
	if e.Value == nil {
		delete(x[connector], string(e.Key))
	} else {
		x[connector][string(e.Key)] = timedEntry{e, time}
	}
}

func (x index) entries(connector string) []Entry {
	var entries []Entry
	for _, e := range slices.SortedFunc(maps.Values(x[connector]), func(a, b timedEntry) int {
		return cmp.Or(cmp.Compare(a.time, b.time), slices.Compare(a.Key, b.Key))
	}) {
		entries = append(entries, e.Entry)
	}
	return entries
}

// Layered is a connector's own store on top of the worker's, which supplies what the former lacks
// and gets a copy of every write (Kafka: storage/ConnectorOffsetBackingStore.java).
type Layered struct {
	Own, Worker Store
	CopyFailed  func(error)
}

// Read implements Store.
func (l Layered) Read(ctx context.Context, connector string) ([]Entry, error) {
	below, err := l.Worker.Read(ctx, connector)
	if err != nil {
		return nil, err
	}
	above, err := l.Own.Read(ctx, connector)
	return append(below, above...), err
}

// Write deletes from the worker's store first, or a deleted position could reappear from there.
func (l Layered) Write(ctx context.Context, entries []Entry) error {
	if deleted := slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return e.Value != nil }); len(deleted) > 0 {
		if err := l.Worker.Write(ctx, deleted); err != nil {
			return err
		}
	}
	if err := l.Own.Write(ctx, entries); err != nil {
		return err
	}
	if err := l.Worker.Write(ctx, entries); err != nil {
		l.CopyFailed(err)
	}
	return nil
}
