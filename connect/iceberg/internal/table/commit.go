// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/datafile"
	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/base/wait"
)

// This file commits a batch of rows to an Iceberg table, so that each record arrives exactly once.
//
// The problem. Several tasks write to one table, and there is no coordinator. A task can be paused
// for any time and wake up after another task has taken over its partitions. A request to the
// catalog can time out and still take effect, even later.
//
// The obvious solution is to commit the rows to the table and then the offsets to Kafka. A crash
// between the two steps writes the rows twice, and so does the retry of a commit that only seemed
// to fail. Therefore the offsets are stored in the table itself, in the same atomic change as the
// rows. The catalog accepts a change only if the table's current snapshot is still the one from
// which the change was derived.
//
// The steps:
//
//  1. Write and upload the batch's data files, and seal the batch. From now on its rows and its
//     random snapshot id do not change, however often the commit is tried.
//  2. Read the newest version of the table. If it already contains the snapshot id, an earlier
//     attempt has succeeded, and the commit is done.
//  3. Check that the table's offsets are the offsets at which the batch begins. If not, another
//     task has written these records: drop the batch, and read again from the table's offsets
//     (ErrMoved).
//  4. Derive the snapshot from that version. For a table with updates, look up the rows that the
//     batch replaces, and write delete files for them.
//  5. Ask the catalog to commit. After any failure, repeat step 2 to learn whether the commit was
//     applied. If it was not, a conflict continues with step 3, up to maxAttempts times. Any other
//     error is returned. The batch then stays sealed, and the next call of Commit tries it again.
//
// For example, the table has offset 100 for partition 0, and task A has a batch with the offsets
// 100 to 149. A's commit times out. If it was applied, A finds its snapshot in step 2 and continues
// at 150. Suppose instead that the request is delayed, so that Commit returns the timeout, and that
// task B meanwhile commits 100 to 119. In its next call, A finds offset 120 in step 3, drops its
// batch, and continues at 120. When the delayed request arrives, the catalog refuses it, because
// the current snapshot has changed.
//
// Merges use the same loop (transact), with their own check in place of step 3.
// docs/architecture/iceberg.md lists all safety rules.

// maxAttempts limits the retries after conflicts. When they are used up, the caller gets the
// conflict and can call Commit again.
const maxAttempts = 12

func newSnapshotID() int64 { return 1 + rand.Int64N(1<<62) }

// Commit stores the rows and the offsets in one snapshot. It does nothing if nothing is pending.
func (w *Writer) Commit(ctx context.Context) error {
	if w.emptyCommitIsDue() {
		w.currentBatch()
	}
	return w.fail(w.commit(ctx))
}

// settle completes a commit that has begun, and whose outcome may be unknown.
func (w *Writer) settle(ctx context.Context) error {
	if w.batch == nil || !w.batch.isClosed {
		return nil
	}
	return w.commit(ctx)
}

func (w *Writer) commit(ctx context.Context) error {
	b := w.batch
	if b == nil || w.failure != nil {
		return w.failure
	}
	if w.table == nil {
		// The table does not exist yet, because no record has produced a row. The offsets will be
		// stored together with the first row.
		w.endBatch()
		return nil
	}

	if err := w.storeRows(ctx); err != nil {
		return err
	}
	if !b.isSealed {
		if err := w.checkPartitionCount(ctx); err != nil {
			return err
		}
	}

	b.isClosed, b.isSealed = true, true
	return w.transact(ctx, transaction{snapshotID: b.snapshotID, began: b.began, derive: w.deriveBatch, onCommit: w.noteCommitted})
}

func (w *Writer) noteCommitted() {
	for _, p := range w.positions {
		p.stored, p.firstMissing = p.next, noOffset
	}
	w.deleted.unstored.Clear()
	w.endBatch()
}

// transaction is a change of the table's files that can be derived again from each version of the table.
type transaction struct {
	snapshotID int64
	// began is when the work on the transaction's files began. Each file's name contains its
	// creation time, by which upkeep judges its age, and none of those times is before began.
	began time.Time
	// derive returns the edit for the version that the Writer has just read.
	derive func(context.Context) (*edit, error)
	// onCommit is called as soon as the snapshot is known to be in the table.
	onCommit func()
}

// errTooOld ends a transaction whose files are so old that another task's upkeep may soon delete
// them as unused.
var errTooOld = errors.New("its files were begun more than a day ago")

// transact commits a transaction. An error does not prove that it has failed: the catalog may have
// applied it, or may still apply it later.
func (w *Writer) transact(ctx context.Context, t transaction) error {
	var failure error
	for attempt := 0; ; attempt++ {
		err := w.refresh(ctx)
		if !IsPermanent(err) && w.hasSnapshot(t.snapshotID) {
			t.onCommit()
			_ = w.publish(ctx) // If this fails, upkeep publishes the version later.
			return nil
		}
		if err != nil {
			return err
		}
		if failure != nil && (!errors.Is(failure, metadata.ErrConflict) || attempt == maxAttempts) {
			return failure
		}

		change, err := w.prepare(ctx, t)
		if err != nil {
			return err
		}
		var next *catalog.Table
		next, failure = w.options.Catalog.Commit(ctx, w.options.Name, change)
		if failure == nil {
			w.noteSuccess(ctx, t, next)
			return nil
		}

		// The files of the failed commit are not deleted, because the commit may still arrive.
		if attempt >= 4 {
			// A random pause separates writers that keep conflicting with each other.
			_ = wait.Sleep(ctx, rand.N(time.Millisecond<<attempt)) // The next request fails if the context has ended.
		}
	}
}

func (w *Writer) noteSuccess(ctx context.Context, t transaction, next *catalog.Table) {
	t.onCommit()

	// The commit has succeeded even if adopting the new version fails. The next call then gets the
	// same error, or completes the adoption.
	_ = w.fail(w.adopt(ctx, next))
}

// hasSnapshot reports whether the table has, or had, the snapshot. The property
// gregor.last-snapshot still names an expired snapshot until the next Writer commits.
func (w *Writer) hasSnapshot(id int64) bool {
	return w.table.Metadata.Snapshot(id) != nil || (w.progress.marker != nil && w.progress.marker.SnapshotID == id)
}

func (w *Writer) prepare(ctx context.Context, t transaction) (metadata.Change, error) {
	if w.now().Sub(t.began) > catalog.GiveUpAfter {
		if w.batch != nil && w.batch.snapshotID == t.snapshotID {
			return metadata.Change{}, w.giveUp(errTooOld)
		}
		return metadata.Change{}, errTooOld
	}

	e, err := t.derive(ctx)
	if err != nil {
		return metadata.Change{}, err
	}

	// An edit that only changes the offsets gets a snapshot too. A catalog detects conflicts by the
	// current snapshot and not by the properties, so two such edits could otherwise both succeed.
	return w.writeSnapshot(ctx, t.snapshotID, e)
}

// deriveBatch finds the committed rows that the batch replaces, and writes the delete files for them.
func (w *Writer) deriveBatch(ctx context.Context) (*edit, error) {
	b := w.batch
	properties, err := w.nextProgress()
	if err != nil {
		return nil, w.giveUp(err)
	}

	w.addOverflow(properties)
	e := &edit{properties: properties, checksum: b.checksum, added: slices.Clone(b.files)}
	deletes := deletesByPartition{}
	if b.truncates {
		e.removed = w.contents.all()
	} else {
		replaced, err := w.findReplaced(deletes)
		if err != nil {
			return nil, err
		}
		e.checksum += w.lineage.checksum - replaced
	}

	// The operation must be accurate: other Iceberg writers look for new deletes only in snapshots
	// whose operation announces them.
	switch {
	case len(deletes)+len(e.removed) == 0:
		e.operation = "append"
	case len(e.added) == 0:
		e.operation = "delete"
	default:
		e.operation = "overwrite"
	}

	if err := w.storeDeletedKeys(ctx, properties); err != nil {
		return nil, err
	}
	files, err := w.storeDeletes(ctx, deletes)
	e.added = append(e.added, files...)
	return e, err
}

// nextProgress returns the table properties with the offsets at the end of the batch. It fails if
// the table's offsets differ from the offsets at which the batch begins.
func (w *Writer) nextProgress() (map[string]string, error) {
	offsets, caughtUp := map[int32]int64{}, map[int32]int64{}
	maps.Copy(offsets, w.progress.Offsets)
	maps.Copy(caughtUp, w.progress.caughtUp)

	for partition, p := range w.positions {
		stored := w.progress.offset(partition)
		switch {
		case stored != p.stored && p.next == p.stored:
			// Another task owns the partition now, and the batch has no records of the partition.
		case stored != p.stored:
			return nil, fmt.Errorf("they follow offset %d of partition %d, and another task has moved that to %d", p.stored, partition, stored)
		case p.next != noOffset:
			offsets[partition], caughtUp[partition] = p.next, max(caughtUp[partition], p.caughtUp.UnixMilli())
		}
	}

	properties := w.identity()
	properties[offsetsProperty] = propertyText(offsets)
	if w.isKeyed() {
		properties[caughtUpProperty] = propertyText(caughtUp)
	}
	return properties, nil
}

// deletesByPartition has the content of new delete files. A delete file applies only within its partition.
type deletesByPartition map[partition]datafile.Deletes

func (d deletesByPartition) of(p partition) datafile.Deletes {
	if d[p] == nil {
		d[p] = datafile.Deletes{}
	}
	return d[p]
}

// findReplaced adds the committed rows of the batch's keys to deletes, and returns their checksum.
func (w *Writer) findReplaced(deletes deletesByPartition) (checksum uint32, _ error) {
	for change := range w.batch.changes.All() {
		if err := w.checkDeletedKey(change.Hash, change.Partition); err != nil {
			return 0, err
		}
		old, ok := w.keys.find(change.Hash)
		if !ok {
			continue
		}
		if err := w.checkSamePartition(old.Partition, change.Partition); err != nil {
			return 0, err
		}

		f := w.keys.files[old.File]
		deletes.of(f.partition).Add(f.path, int64(old.Row))
		checksum += old.Checksum
	}
	return checksum, nil
}

func (w *Writer) storeDeletes(ctx context.Context, deletes deletesByPartition) (files []newFile, _ error) {
	for _, p := range slices.SortedFunc(maps.Keys(deletes), partition.compare) {
		f, err := w.store(ctx, p, "-deletes.parquet", func(to io.Writer) (manifest.DataFile, error) {
			return datafile.WriteDeletes(to, deletes[p], w.options.Codec, w.options.BufferBytes)
		})
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}
