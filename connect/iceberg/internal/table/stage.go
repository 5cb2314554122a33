// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"gregor/connect/iceberg/internal/datafile"
	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/schema"
)

// This file keeps the rows of a batch until its commit, and then writes their data files.
//
// A Parquet file has fixed columns, belongs to one partition of the table, and needs much memory
// while it is open. If rows went straight to such files, each new field would need a schema and a
// file, and records in random order of time would close a file after every few rows.
//
// So rows are packed into a buffer for their partition, and full buffers are appended to one spool.
// The commit first stores all new columns as one schema. Then it writes one partition after the
// other, without the rows that later records have replaced. For example, 10,000 records with 300 new
// fields, spread at random over 100 days, make one schema and 100 files.

const (
	// chunkBytes is the size from which a buffer goes to the spool.
	chunkBytes = 128 << 10
	// maxPartRows keeps positions within the 32 bits that the index has for them.
	maxPartRows = 1 << 31
	// maxCompression bounds the spool, as a multiple of the size at which the caller commits.
	maxCompression = 4
)

// stage has packed rows. The zero value is empty.
type stage struct {
	// spool is nil before the first row.
	spool *spool
	parts []*stagePart
	// open has the part that takes the next row of each partition.
	open map[partition]*stagePart
	// stored counts the parts whose files are uploaded.
	stored int
	// buffered is the memory of the parts' buffers, and bytes the size of all packed rows.
	buffered int
	bytes    int64
}

// stagePart has rows of one partition: first those in chunks, then those in buffer.
type stagePart struct {
	// number is the position in the stage's parts plus one.
	number    uint32
	partition partition
	rows      int64
	chunks    []chunk
	buffer    []byte
	// replaced has the rows for which a later record of the batch has come.
	replaced datafile.Positions
}

// chunk is a range of the spool with whole rows.
type chunk struct {
	offset   int64
	size     int
	checksum uint32
}

func (s *stage) remove() {
	if s.spool != nil {
		s.spool.remove()
	}
	*s = stage{}
}

// addRow returns the part and the position that a row has got.
func (w *Writer) addRow(target partition, shape *Shape, row []schema.Value) (number, position uint32, err error) {
	s := &w.currentBatch().stage
	if s.spool == nil {
		s.spool, err = newSpool(w.options.SpoolDir)
		if err != nil {
			return 0, 0, err
		}
		s.open = map[partition]*stagePart{}
	}

	p := s.open[target]
	if p == nil || p.rows == maxPartRows {
		p = &stagePart{number: uint32(len(s.parts) + 1), partition: target}
		s.parts, s.open[target] = append(s.parts, p), p
	}

	before := p.buffer
	p.buffer = shape.binding.Pack(p.buffer, row)
	p.rows++
	s.bytes += int64(len(p.buffer) - len(before))
	s.buffered += cap(p.buffer) - cap(before)

	if len(p.buffer) >= chunkBytes {
		if err := s.spill(p); err != nil {
			return 0, 0, err
		}
	}
	return p.number, uint32(p.rows - 1), s.shrink(w.options.BufferBytes)
}

func (s *stage) spill(p *stagePart) error {
	if len(p.buffer) == 0 {
		return nil
	}

	p.chunks = append(p.chunks, chunk{s.spool.size, len(p.buffer), crc32.ChecksumIEEE(p.buffer)})
	_, err := s.spool.Write(p.buffer)
	p.buffer = p.buffer[:0]
	return err
}

// shrink frees all buffers if they exceed a limit.
func (s *stage) shrink(limit int) error {
	if s.buffered <= limit {
		return nil
	}

	for _, p := range s.parts {
		if err := s.spill(p); err != nil {
			return err
		}
		p.buffer = nil
	}
	s.buffered = 0
	return s.spool.end()
}

var errSpoolUnreadable = errors.New("the spooled rows cannot be read")

// partReader reads the rows of a part whose buffer is empty.
type partReader struct {
	from     io.ReaderAt
	part     *stagePart
	columns  []schema.Field
	unpacker schema.Unpacker
	content  []byte
	// chunks and rows count what was read, and returned counts the rows that were not replaced.
	chunks         int
	rows, returned int64
}

func (r *partReader) hasNext() bool { return r.returned < r.part.rows-r.part.replaced.Len() }

func (r *partReader) next() ([]schema.Value, error) {
	for {
		if len(r.unpacker.Rest) == 0 {
			if err := r.readChunk(); err != nil {
				return nil, err
			}
		}

		row := r.unpacker.Next(r.columns)
		r.rows++
		if !r.part.replaced.Has(r.rows - 1) {
			r.returned++
			return row, nil
		}
	}
}

func (r *partReader) readChunk() error {
	c := r.part.chunks[r.chunks]
	r.content = append(r.content[:0], make([]byte, c.size)...)
	if _, err := r.from.ReadAt(r.content, c.offset); err != nil {
		return fmt.Errorf("%w: %w", errSpoolUnreadable, err)
	}
	if crc32.ChecksumIEEE(r.content) != c.checksum {
		return fmt.Errorf("%w: their checksum is wrong", errSpoolUnreadable)
	}

	r.chunks++
	r.unpacker.Rest = r.content
	return nil
}

// storeRows commits the batch's new columns and uploads its data files. It can be repeated after a failure.
func (w *Writer) storeRows(ctx context.Context) error {
	b := w.batch
	if b.stored == len(b.parts) {
		return nil
	}
	if err := b.shrink(0); err != nil {
		return w.giveUp(err)
	}
	columns, err := w.commitDraft(ctx)
	if err != nil {
		return err
	}

	b.isClosed = true
	binding := schema.Bind(columns, w.draft.columns)
	for ; b.stored < len(b.parts); b.stored++ {
		files, err := w.storePart(ctx, b.parts[b.stored], columns, binding)
		if errors.Is(err, errSpoolUnreadable) || errors.Is(err, ErrColumnsChanged) {
			return w.giveUp(err)
		}
		if err != nil {
			return err
		}
		b.files = append(b.files, files...)
	}

	size := int64(1)
	for _, f := range b.files {
		size += f.Size
	}
	w.compression = min(float64(b.bytes)/float64(size), maxCompression)
	return nil
}

func (w *Writer) storePart(ctx context.Context, p *stagePart, columns []schema.Field, b *schema.Binding) (files []newFile, _ error) {
	rows := &partReader{from: w.batch.spool.content(), part: p, columns: w.draft.columns}
	for rows.hasNext() {
		f, err := w.store(ctx, p.partition, ".parquet", func(to io.Writer) (manifest.DataFile, error) {
			out := datafile.NewWriter(to, columns, w.options.Codec, w.options.BufferBytes)
			if err := w.fillFile(ctx, out, rows, b); err != nil {
				return manifest.DataFile{}, err
			}
			return out.Close()
		})
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

func (w *Writer) fillFile(ctx context.Context, out *datafile.Writer, rows *partReader, b *schema.Binding) error {
	for rows.hasNext() && out.Size() < w.options.FileBytes && ctx.Err() == nil {
		row, err := rows.next()
		if err != nil {
			return err
		}

		// The row was checked against the draft, but another writer may have made a column required since.
		if w.draft.isExtended {
			if err := b.Check(row); err != nil {
				return columnsChanged(err)
			}
		}
		if err := out.Write(b, row); err != nil {
			return err
		}
		if out.Buffered() >= w.options.BufferBytes {
			if err := out.EndRowGroup(); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}
