// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"errors"
	"io"
	"iter"
	"maps"
	"math/bits"
	"slices"

	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/schema"
)

// deleteColumns are those of a position delete file, with the ids that the specification reserves.
var deleteColumns = []schema.Field{
	{ID: 2147483546, Name: "file_path", Type: schema.Of(schema.String), Required: true},
	{ID: 2147483545, Name: "pos", Type: schema.Of(schema.Long), Required: true},
}

// Positions is a set of rows of one data file. The zero value is empty.
type Positions struct {
	// words has a bit for each row. It is a map, so that a few deletes in a large file cost little.
	words map[int64]uint64
	count int64
}

// PositionBytes is what one more row adds to a set at most: an entry of the map, with its share of the free places.
const PositionBytes = 40

// Add puts a row into the set, and returns by how much Bytes has grown.
func (p *Positions) Add(row int64) int {
	before := p.Bytes()
	if p.words == nil {
		p.words = map[int64]uint64{}
	}
	if !p.Has(row) {
		p.words[row/64] |= 1 << (row % 64)
		p.count++
	}
	return p.Bytes() - before
}

// Bytes is about the memory of the set.
func (p *Positions) Bytes() int { return len(p.words) * PositionBytes }

// Has tells whether a row is in the set.
func (p *Positions) Has(row int64) bool { return p.words[row/64]&(1<<(row%64)) != 0 }

// Len counts the rows.
func (p *Positions) Len() int64 { return p.count }

// All yields the rows in ascending order.
func (p *Positions) All() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for _, i := range slices.Sorted(maps.Keys(p.words)) {
			for word := p.words[i]; word != 0; word &= word - 1 {
				if !yield(i*64 + int64(bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}

// Deletes has the rows to delete, by the paths of their data files. No set is empty.
type Deletes map[string]*Positions

// Add puts a row into the set of its file.
func (d Deletes) Add(path string, row int64) {
	if d[path] == nil {
		d[path] = &Positions{}
	}
	d[path].Add(row)
}

// Split divides the deletes by ranges of their paths. Each part but the last has at least full rows.
func (d Deletes) Split(full int64) (parts []Deletes) {
	rows := full
	for _, path := range slices.Sorted(maps.Keys(d)) {
		if rows >= full {
			parts, rows = append(parts, Deletes{}), 0
		}
		parts[len(parts)-1][path] = d[path]
		rows += d[path].Len()
	}
	return parts
}

// WriteDeletes writes a position delete file, sorted as readers require. d is not empty. The result is as that of Close.
func WriteDeletes(to io.Writer, d Deletes, codec string, bufferBytes int) (manifest.DataFile, error) {
	w, binding := NewWriter(to, deleteColumns, codec, bufferBytes), schema.Bind(deleteColumns, deleteColumns)
	paths := slices.Sorted(maps.Keys(d))
	for _, path := range paths {
		for row := range d[path].All() {
			err := w.Write(binding, []schema.Value{schema.StringValue(path), schema.IntValue(row)})
			if err == nil && w.Buffered() >= bufferBytes {
				err = w.EndRowGroup()
			}
			if err != nil {
				return manifest.DataFile{}, err
			}
		}
	}

	// By the bounds of the paths, readers and other writers find the data files that are affected.
	f, err := w.Close()
	id := int32(deleteColumns[0].ID)
	f.Content = manifest.PositionDeletes
	f.LowerBounds = append(f.LowerBounds, manifest.Bound{ID: id, Value: []byte(paths[0])})
	f.UpperBounds = append(f.UpperBounds, manifest.Bound{ID: id, Value: []byte(paths[len(paths)-1])})
	return f, err
}

// ReadDeletes calls visit with each entry of a position delete file. path is valid during the call.
func ReadDeletes(from io.ReaderAt, size int64, visit func(path string, row int64) error) error {
	return Read(from, size, deleteColumns, func(row []schema.Value) error {
		if row[0].IsNull() || row[1].IsNull() || row[1].Int() < 0 {
			return errors.New("a position delete lacks its file or its position")
		}
		return visit(row[0].Text(), row[1].Int())
	})
}
