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

// maxAttempts is how often a commit is derived anew after conflicts before the caller has to call again.
const maxAttempts = 12

func newSnapshotID() int64 { return 1 + rand.Int64N(1<<62) }

// Commit stores the rows and the offsets in one snapshot. It does nothing if nothing is pending.
func (w *Writer) Commit(ctx context.Context) error {
	if w.caughtUpIsDue() {
		w.currentBatch()
	}
	return w.fail(w.commit(ctx))
}

// settle completes a commit whose outcome is unknown.
func (w *Writer) settle(ctx context.Context) error {
	if w.batch == nil || !w.batch.isSealed {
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
		// No record has had a row. The offsets are stored with the first one that has.
		w.endBatch()
		return nil
	}

	for _, f := range b.files {
		if f.writer == nil {
			continue
		}
		if err := b.close(f); err != nil {
			return w.giveUp(err)
		}
	}
	if err := w.upload(ctx); err != nil {
		return err
	}
	if !b.isSealed {
		if err := w.checkPartitionCount(ctx); err != nil {
			return err
		}
	}

	b.isSealed = true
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
	// began precedes the times in the names of all files that it adds.
	began time.Time
	// derive returns the edit for the version that the Writer has just read.
	derive func(context.Context) (*edit, error)
	// onCommit is called as soon as the snapshot is known to be in the table.
	onCommit func()
}

// errTooOld ends a transaction whose files somebody may soon delete as unused.
var errTooOld = errors.New("its files were begun more than a day ago")

// transact commits a transaction. After an error it may have been committed, or be committed later.
func (w *Writer) transact(ctx context.Context, t transaction) error {
	var failure error
	for attempt := 0; ; attempt++ {
		err := w.refresh(ctx)
		if !IsPermanent(err) && w.hasSnapshot(t.snapshotID) && w.obeys(ruleLookForCommit) {
			t.onCommit()
			_ = w.publish(ctx) // Upkeep tries that again.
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

		if !w.obeys(ruleKeepFiles) {
			w.deleteExpected(ctx)
		}
		if attempt >= 4 {
			// Writers that conflict again and again get out of step.
			_ = wait.Sleep(ctx, rand.N(time.Millisecond<<attempt)) // The next request fails if the context has ended.
		}
	}
}

func (w *Writer) noteSuccess(ctx context.Context, t transaction, next *catalog.Table) {
	t.onCommit()

	// The commit stands whatever happens here. The next call meets the same error, or completes what is left.
	_ = w.fail(w.adopt(ctx, next))
}

// hasSnapshot also finds a snapshot of a Writer that has expired, unless a Writer has committed since.
func (w *Writer) hasSnapshot(id int64) bool {
	return w.table.Metadata.Snapshot(id) != nil || (w.progress.marker != nil && w.progress.marker.SnapshotID == id)
}

// deleteExpected is the fault that ruleKeepFiles forbids.
func (w *Writer) deleteExpected(ctx context.Context) {
	if key, err := w.table.Storage.Key(w.contents.expected.list); err == nil {
		_ = w.table.Storage.Store.Delete(ctx, key)
	}
}

func (w *Writer) prepare(ctx context.Context, t transaction) (metadata.Change, error) {
	if w.now().Sub(t.began) > catalog.GiveUpAfter && w.obeys(ruleGiveUp) {
		if w.batch != nil && w.batch.snapshotID == t.snapshotID {
			return metadata.Change{}, w.giveUp(errTooOld)
		}
		return metadata.Change{}, errTooOld
	}

	e, err := t.derive(ctx)
	if err != nil {
		return metadata.Change{}, err
	}
	if len(e.added)+len(e.removed) == 0 && e.properties != nil && !w.obeys(ruleAlwaysSnapshot) {
		return metadata.Change{Base: w.table.Metadata, Properties: e.properties}, nil
	}
	return w.writeSnapshot(ctx, t.snapshotID, e)
}

// deriveBatch finds the committed rows that the batch replaces, and writes the delete files for them.
func (w *Writer) deriveBatch(ctx context.Context) (*edit, error) {
	b := w.batch
	properties, err := w.nextProgress()
	if err != nil {
		return nil, w.giveUp(err)
	}

	e := &edit{properties: properties, checksum: b.checksum}
	deletes := deletesByPartition{}
	for _, f := range b.files {
		if f.replaced.Len() == f.described.Rows {
			continue
		}
		e.added = append(e.added, f.described)
		if f.replaced.Len() > 0 {
			deletes.of(f.partition)[f.location] = &f.replaced
		}
	}

	if b.truncates {
		e.removed = w.contents.all()
	} else {
		replaced, err := w.findReplaced(deletes)
		if err != nil {
			return nil, err
		}
		e.checksum += w.lineage.checksum - replaced
	}

	// Other writers look for new deletes only in the snapshots that say that they have some.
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

// nextProgress returns the properties with the batch's offsets, unless the table's are not those at which it begins.
func (w *Writer) nextProgress() (map[string]string, error) {
	offsets, caughtUp := map[int32]int64{}, map[int32]int64{}
	maps.Copy(offsets, w.progress.Offsets)
	maps.Copy(caughtUp, w.progress.caughtUp)

	for partition, p := range w.positions {
		stored := w.progress.offset(partition)
		switch {
		case stored != p.stored && p.next == p.stored:
			// Another task has the partition now, and this one has nothing of it to commit.
		case stored != p.stored && w.obeys(ruleSameOffsets):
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
