// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"gregor/connect"
	"gregor/internal/service/connect/position"
)

// View is one connector's positions: those stored when it was loaded, and those committed through it.
type View struct {
	store     Store
	connector string
	// spellings are the stored keys of each partition. Compaction and Java workers compare bytes, so a position
	// is written under the keys that were read. Immutable after Load.
	spellings map[string][]string

	mu     sync.Mutex
	values map[string][]byte // by canonical key
}

// Changes are positions to commit, encoded, by canonical key.
type Changes map[string][]byte

// Load reads a connector's positions.
func Load(ctx context.Context, store Store, connector string) (*View, error) {
	entries, err := store.Read(ctx, connector)
	if err != nil {
		return nil, err
	}
	v := &View{store: store, connector: connector, spellings: map[string][]string{}, values: map[string][]byte{}}
	for _, e := range entries {
		_, partition, err := position.DecodeKey(e.Key)
		if err != nil {
			continue
		}
		key, err := v.key(partition)
		if err != nil {
			continue
		}
		v.values[key] = e.Value
		if !slices.Contains(v.spellings[key], string(e.Key)) {
			v.spellings[key] = append(v.spellings[key], string(e.Key))
		}
	}
	return v, nil
}

func (v *View) key(partition map[string]any) (string, error) {
	key, err := position.EncodeKey(v.connector, partition)
	return string(key), err
}

// Offset returns the offset of a partition, or nil.
func (v *View) Offset(partition map[string]any) (map[string]any, error) {
	key, err := v.key(partition)
	if err != nil {
		return nil, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.decode(key)
}

func (v *View) decode(key string) (map[string]any, error) {
	if v.values[key] == nil {
		return nil, nil
	}
	offset, err := position.Decode(v.values[key])
	if err != nil {
		return nil, fmt.Errorf("the stored offset of %s is not a JSON object; alter or reset the connector's offsets: %w", key, err)
	}
	return offset, nil
}

// Positions returns all positions, sorted by partition.
func (v *View) Positions() ([]connect.Position, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	var positions []connect.Position
	for _, key := range slices.Sorted(maps.Keys(v.values)) {
		_, partition, _ := position.DecodeKey([]byte(key)) // v.key encoded it, so it is valid.
		offset, err := v.decode(key)
		if err != nil {
			return nil, err
		}
		positions = append(positions, connect.Position{Partition: partition, Offset: offset})
	}
	return positions, nil
}

// Deletions returns a position without an offset for each partition.
func (v *View) Deletions() []connect.Position {
	v.mu.Lock()
	defer v.mu.Unlock()
	var positions []connect.Position
	for key := range v.values {
		_, partition, _ := position.DecodeKey([]byte(key)) // v.key encoded it, so it is valid.
		positions = append(positions, connect.Position{Partition: partition})
	}
	return positions
}

// Stage adds a position to changes, replacing an earlier one of its partition.
func (v *View) Stage(changes Changes, p connect.Position) error {
	key, err := v.key(p.Partition)
	var value []byte
	if err == nil && p.Offset != nil {
		value, err = position.Encode(p.Offset)
	}
	if err == nil {
		changes[key] = value
	}
	return err
}

// Commit writes changes to the store.
func (v *View) Commit(ctx context.Context, changes Changes) error {
	if len(changes) == 0 {
		return nil
	}
	var entries []Entry
	for key, value := range changes {
		if len(v.spellings[key]) == 0 {
			entries = append(entries, Entry{[]byte(key), value})
		}
		for _, spelling := range v.spellings[key] {
			entries = append(entries, Entry{[]byte(spelling), value})
		}
	}
	if err := v.store.Write(ctx, entries); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for key, value := range changes {
		v.values[key] = value
		if value == nil {
			delete(v.values, key)
		}
	}
	return nil
}
