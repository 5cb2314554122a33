// SPDX-License-Identifier: Apache-2.0

package table

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"gregor/connect/iceberg/internal/datafile"
	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
)

// checker reads the simulated table as the specification says, without the Writer's code for that. Files never change,
// so it parses each only once.
type checker struct {
	lists     map[string][]manifest.Manifest
	manifests map[string][]manifest.Entry
	// rows has "id=name" for the rows of a data file, and "path position" for those of a delete file.
	rows map[string][]string

	hasStaged bool
	// deletedBelow has the offsets before which the rows with even ids were deleted by equality.
	deletedBelow map[int32]int64
}

func cached[T any](s *simulation, cache *map[string][]T, location string, parse func([]byte) ([]T, error)) []T {
	if values, ok := (*cache)[location]; ok {
		return values
	}

	b, err := objstore.ReadAll(s.ctx, s.store, strings.TrimPrefix(location, "memory:///"), 1<<20)
	if err != nil {
		s.violate("a snapshot cannot be read: %w", err)
		return nil
	}
	if *cache == nil {
		*cache = map[string][]T{}
	}
	(*cache)[location] = assert.Must(parse(b))
	return (*cache)[location]
}

// entriesOf returns the files of a snapshot, and calls need with each location that a reader opens.
func (s *simulation) entriesOf(snapshot *metadata.Snapshot, need func(string)) (live []*manifest.Entry) {
	need(snapshot.ManifestList)
	for _, m := range cached(s, &s.checker.lists, snapshot.ManifestList, manifest.ReadList) {
		need(m.Path)
		entries := cached(s, &s.checker.manifests, m.Path, func(b []byte) ([]manifest.Entry, error) { return manifest.Read(b, m) })
		for i := range entries {
			if entries[i].Status != manifest.Deleted {
				need(entries[i].File.Path)
				live = append(live, &entries[i])
			}
		}
	}
	return live
}

// checkFiles finds snapshots that cannot be read.
func (s *simulation) checkFiles() {
	t, err := s.catalog.Load(s.ctx, orders)
	if err != nil {
		return
	}

	need := func(location string) {
		if _, err := s.store.Get(s.ctx, strings.TrimPrefix(location, "memory:///"), 0, 0); err != nil {
			s.violate("a file that is in use is gone: %s", location)
		}
	}
	for i := range t.Metadata.Snapshots {
		s.entriesOf(&t.Metadata.Snapshots[i], need)
	}
	if s.checker.hasStaged {
		need(stagedKey)
	}
}

func (s *simulation) checkOffsets(before, after *metadata.Metadata) {
	old, stored := assert.Must(ProgressOf(before)), assert.Must(ProgressOf(after))
	for partition, offset := range old.Offsets {
		if stored.offset(partition) < offset {
			s.violate("the offset of partition %d went back from %d to %d", partition, offset, stored.offset(partition))
		}
	}
}

// checkRows compares the table with the topic's history up to the table's offsets.
func (s *simulation) checkRows() {
	m := s.load().Metadata
	got, want := s.tableRows(m), s.topicRows(assert.Must(ProgressOf(m)))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		s.violate("the table has %v, and the topic %v", got, want)
	}
}

func (s *simulation) topicRows(p Progress) (rows []string) {
	var history []simRecord
	for partition, offset := range p.Offsets {
		records := s.topics[p.TopicID].partitions[partition].records
		for i, r := range records[:min(offset, int64(len(records)))] {
			r.isDelete = r.isDelete || (r.id%2 == 0 && int64(i) < s.checker.deletedBelow[partition])
			history = append(history, r)
		}
	}
	slices.SortFunc(history, func(a, b simRecord) int { return cmp.Compare(a.number, b.number) })

	latest := map[int64]string{}
	for _, r := range history {
		row := fmt.Sprint(r.id, "=", r.name())
		switch {
		case r.isBad:
		case r.isDelete:
			delete(latest, r.id)
		case s.isKeyed:
			latest[r.id] = row
		default:
			rows = append(rows, row)
		}
	}
	return slices.AppendSeq(rows, maps.Values(latest))
}

func (s *simulation) tableRows(m *metadata.Metadata) (rows []string) {
	if m.Current() == nil {
		return nil
	}

	entries := s.entriesOf(m.Current(), func(string) {})
	deletedBy, evenBefore := map[string][]*manifest.Entry{}, int64(0)
	for _, e := range entries {
		switch e.File.Content {
		case manifest.EqualityDeletes:
			evenBefore = e.SequenceNumber
		case manifest.PositionDeletes:
			for _, position := range s.fileRows(m, e) {
				deletedBy[position] = append(deletedBy[position], e)
			}
		}
	}

	for _, e := range entries {
		if e.File.Content != manifest.Data {
			continue
		}

		applies := func(d *manifest.Entry) bool {
			return d.SequenceNumber >= e.SequenceNumber && reflect.DeepEqual(d.File.Partition, e.File.Partition)
		}
		for i, row := range s.fileRows(m, e) {
			isEven := row[strings.Index(row, "=")-1]%2 == 0
			isDeleted := slices.ContainsFunc(deletedBy[fmt.Sprint(e.File.Path, " ", i)], applies)
			if !isDeleted && !(isEven && e.SequenceNumber < evenBefore) {
				rows = append(rows, row)
			}
		}
	}
	return rows
}

func (s *simulation) fileRows(m *metadata.Metadata, e *manifest.Entry) []string {
	return cached(s, &s.checker.rows, e.File.Path, func(b []byte) (rows []string, err error) {
		if e.File.Content == manifest.PositionDeletes {
			err = datafile.ReadDeletes(bytes.NewReader(b), e.File.Size, func(path string, row int64) error {
				rows = append(rows, fmt.Sprint(path, " ", row))
				return nil
			})
			return rows, err
		}

		err = datafile.Read(bytes.NewReader(b), e.File.Size, m.Schema().Fields[:2], func(row []schema.Value) error {
			rows = append(rows, fmt.Sprint(row[0].Int(), "=", row[1].Text()))
			return nil
		})
		return rows, err
	})
}
