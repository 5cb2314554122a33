// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"gregor/connect/iceberg/internal/datafile"
	"gregor/connect/iceberg/internal/index"
)

// batch is what the next commit stores. It says which keys have changed, not which committed rows they replace. Those
// are looked up in each attempt to commit, so the batch stays valid when somebody rewrites the table's files.
type batch struct {
	// snapshotID is the same in all attempts, so that the batch can be found in the table whichever has succeeded.
	snapshotID int64
	// isSealed is set from the first attempt on. The batch then takes no more records.
	isSealed bool
	// began precedes the times in the names of the files. since is the same moment by the Writer's own clock.
	began, since time.Time
	records      int64

	files []*batchFile
	open  map[partition]*batchFile
	// unsent has the files that are closed and not uploaded.
	unsent []*batchFile
	// buffered is the memory of the open files, and bytes the size of all files.
	buffered int
	bytes    int64

	// changes has the last change of each key. File is the number of one of files, or deletedKey.
	changes *index.Index
	// replacedBytes is the size of the files' sets of replaced rows, for which replacedMemory is reserved.
	replacedBytes  int
	replacedMemory reservation
	// truncates is set if all committed rows go.
	truncates bool
	// checksum is the sum for the rows of files that are not replaced.
	checksum uint32
}

const deletedKey = math.MaxUint32

type batchFile struct {
	// number is the position in the batch's files plus one.
	number    uint32
	location  string
	partition partition
	layout    layout
	// writer is nil once the file is closed, and spool once it is uploaded.
	writer *datafile.Writer
	spool  *spool
	// lastUsed is the batch's number of records at the file's last row.
	lastUsed int64
	// described is set when the file is closed.
	described newFile
	// replaced has the rows for which a later record of the batch has come.
	replaced datafile.Positions
}

const (
	// maxOpenFiles bounds the descriptors of a batch whose records are spread over many partitions of the table.
	maxOpenFiles = 64
	// fewOpenFiles is how many files may keep their buffers when the memory is used up.
	fewOpenFiles = 4
)

func (w *Writer) currentBatch() *batch {
	if w.batch == nil {
		w.batch = &batch{
			snapshotID: newSnapshotID(), began: w.now(), since: w.options.Now(), open: map[partition]*batchFile{},
			changes:        index.New(w.options.Memory, func(*index.Entry) bool { return true }),
			replacedMemory: reservation{memory: w.options.Memory},
		}
	}
	return w.batch
}

func (w *Writer) endBatch() {
	if w.batch != nil {
		w.batch.dropRows()
		w.batch = nil
	}
}

// dropRows deletes nothing from the store, because a commit that seems to have failed may have these files.
func (b *batch) dropRows() {
	for _, f := range b.files {
		if f.spool != nil {
			f.spool.remove()
		}
	}

	clear(b.open)
	b.changes.Clear()
	b.replacedBytes = 0
	b.replacedMemory.resize(0)
	b.files, b.unsent = nil, nil
	b.buffered, b.bytes, b.checksum = 0, 0, 0
}

// giveUp drops the batch and the positions, so that its records must be read again.
func (w *Writer) giveUp(cause error) error {
	w.Discard()
	return fmt.Errorf("%w, and are read again from the table's offsets: %w", ErrMoved, cause)
}

// fileFor returns the open file for a row.
func (w *Writer) fileFor(p partition, l layout) (*batchFile, error) {
	b := w.currentBatch()
	f := b.open[p]
	if f != nil && f.layout == l {
		return f, nil
	}

	if f == nil && len(b.open) >= maxOpenFiles {
		f = b.leastRecentlyUsed()
	}
	if f != nil {
		if err := b.close(f); err != nil {
			return nil, err
		}
	}

	s, err := newSpool(w.options.SpoolDir)
	if err != nil {
		return nil, err
	}
	f = &batchFile{
		number: uint32(len(b.files) + 1), location: w.newLocation(dataDir, ".parquet"), partition: p, layout: l, spool: s,
		writer: datafile.NewWriter(s, w.Columns(), w.options.Codec, w.options.BufferBytes),
	}
	b.files, b.open[p] = append(b.files, f), f
	return f, nil
}

func (b *batch) leastRecentlyUsed() *batchFile {
	return slices.MinFunc(slices.Collect(maps.Values(b.open)), func(x, y *batchFile) int { return cmp.Compare(x.lastUsed, y.lastUsed) })
}

// count adds or subtracts an open file's share of the batch's sizes, around each change of the file.
func (b *batch) count(f *batchFile, sign int) {
	b.buffered += sign * f.writer.Buffered()
	b.bytes += int64(sign) * f.writer.Size()
}

func (b *batch) close(f *batchFile) error {
	b.count(f, -1)
	described, err := f.writer.Close()
	if err != nil {
		return err
	}

	f.writer, f.described = nil, f.partition.describe(described, f.location, f.spool.size)
	delete(b.open, f.partition)
	b.unsent, b.bytes = append(b.unsent, f), b.bytes+f.spool.size
	return f.spool.end()
}

// shrink brings the open files within their memory.
func (b *batch) shrink(limit int) error {
	for b.buffered > limit {
		if len(b.open) > fewOpenFiles {
			if err := b.close(b.leastRecentlyUsed()); err != nil {
				return err
			}
			continue
		}

		largest := slices.MaxFunc(slices.Collect(maps.Values(b.open)), func(x, y *batchFile) int {
			return cmp.Compare(x.writer.Buffered(), y.writer.Buffered())
		})
		b.count(largest, -1)
		if err := largest.writer.EndRowGroup(); err != nil {
			return err
		}
		b.count(largest, 1)
	}
	return nil
}

// upload sends the closed files.
func (w *Writer) upload(ctx context.Context) error {
	for b := w.batch; b != nil && len(b.unsent) > 0; b.unsent = b.unsent[1:] {
		f := b.unsent[0]
		if err := w.put(ctx, f.location, f.spool.content()); err != nil {
			return err
		}
		f.spool.remove()
		f.spool = nil
	}
	return nil
}

// Pending describes what the next commit would store.
type Pending struct {
	// Any is set if a commit would change the table.
	Any bool
	// Records counts the calls of Write, Delete, Truncate and Skip.
	Records int64
	// Bytes is about the size of the files.
	Bytes int64
	// Since is when the first of the changes was made.
	Since time.Time
}

// Pending describes what is not committed.
func (w *Writer) Pending() Pending {
	if b := w.batch; b != nil {
		return Pending{Any: true, Records: b.records, Bytes: b.bytes, Since: b.since}
	}
	if w.caughtUpIsDue() {
		return Pending{Any: true, Since: w.options.Now().Add(-renewCaughtUpAfter)}
	}
	return Pending{}
}
