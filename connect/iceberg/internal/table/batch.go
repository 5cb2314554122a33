// SPDX-License-Identifier: Apache-2.0

package table

import (
	"fmt"
	"math"
	"time"

	"gregor/connect/iceberg/internal/index"
)

// batch is what the next commit stores. It says which keys have changed, not which committed rows they replace. Those
// are looked up in each attempt to commit, so the batch stays valid when somebody rewrites the table's files.
type batch struct {
	// snapshotID is the same in all attempts, so that the batch can be found in the table whichever has succeeded.
	snapshotID int64
	// isClosed is set once its files are being written. The batch then takes no more records.
	// isSealed is set from the first attempt on.
	isClosed, isSealed bool
	// began precedes the times in the names of the files. since is the same moment by the Writer's own clock.
	began, since time.Time
	records      int64

	// stage has the rows until the commit writes them to files.
	stage
	files []newFile
	// overflow counts the values that have no column, by field.
	overflow map[string]int64

	// changes has the last change of each key. File is the number of one of the stage's parts, or deletedKey.
	changes *index.Index
	// replacedBytes is the size of the parts' sets of replaced rows, for which replacedMemory is reserved.
	replacedBytes  int
	replacedMemory reservation
	// truncates is set if all committed rows go.
	truncates bool
	// checksum is the sum for the rows that are not replaced.
	checksum uint32
}

const deletedKey = math.MaxUint32

func (w *Writer) currentBatch() *batch {
	if w.batch == nil {
		w.batch = &batch{
			snapshotID: newSnapshotID(), began: w.now(), since: w.options.Now(), overflow: map[string]int64{},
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
		w.resetDraft()
	}
}

// dropRows deletes nothing from the store, because a commit that seems to have failed may have these files.
func (b *batch) dropRows() {
	b.remove()
	b.changes.Clear()
	b.replacedBytes = 0
	b.replacedMemory.resize(0)
	b.files, b.checksum = nil, 0
}

// giveUp drops the batch and the positions, so that its records must be read again.
func (w *Writer) giveUp(cause error) error {
	w.Discard()
	return fmt.Errorf("%w, and are read again from the table's offsets: %w", ErrMoved, cause)
}

// Pending describes what the next commit would store.
type Pending struct {
	// Any is set if a commit would change the table.
	Any bool
	// Records counts the calls of Write, Delete, Truncate and Skip.
	Records int64
	// Bytes is about the size that the files will have.
	Bytes int64
	// Since is when the first of the changes was made.
	Since time.Time
}

// Pending describes what is not committed.
func (w *Writer) Pending() Pending {
	if b := w.batch; b != nil {
		return Pending{Any: true, Records: b.records, Bytes: int64(float64(b.bytes) / max(1, w.compression)), Since: b.since}
	}
	if w.emptyCommitIsDue() {
		return Pending{Any: true, Since: w.options.Now().Add(-renewCaughtUpAfter)}
	}
	return Pending{}
}
