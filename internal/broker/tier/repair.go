// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
)

// An object is only ever written again with the bytes that it had. So a repair needs no commit, and serves all manifests that name it.

// Rebuild writes a missing or damaged object again from what the partition's leader has. If that is not enough,
// the error is one of IsDamage.
func (s *Service) Rebuild(ctx context.Context, id meta.PartitionID, epoch int32, o plan.Object) error {
	l, err := s.leadingIn(id, epoch)
	if err != nil {
		return err
	}
	if err := s.CheckStore(ctx); err != nil {
		return err
	}

	if o.Manifest {
		m := l.manifest.Load()
		if m == nil || m.Name != o.Name {
			return plan.ErrNotRebuilt
		}
		return s.store.Put(ctx, o.Key(l.dir), bytes.NewReader(m.Encode()))
	}

	log := l.partition.Log()
	if log == nil || o.First < log.Start() || o.Next > log.End() {
		return plan.ErrNotRebuilt
	}

	// The manifest does not say which size of chunks the topic had at the time of the upload.
	likely := hasSmallChunks(o.Entry)
	for _, small := range []bool{likely, !likely} {
		err = s.uploads.do(ctx, func() error {
			return putWritten(ctx, s.store, o.Key(l.dir), func(w io.Writer) error { return s.writeFromLog(ctx, w, log, o.Entry, small) })
		})
		if !errors.Is(err, plan.ErrNotRebuilt) {
			break
		}
	}
	return err
}

func (s *Service) writeFromLog(ctx context.Context, w io.Writer, log *storage.Log, e plan.Entry, smallChunks bool) error {
	content := &objectContent{
		ctx: ctx, rate: s.uploadRate, log: log, offsets: plan.Range{First: e.First, Next: e.Next},
		from: e.First, now: s.stamp, name: e.Name, hasSmallChunks: smallChunks,
	}
	defer content.release()

	for {
		batches, err := content.next()
		if errors.Is(err, io.EOF) {
			return writeFooter(w, e, &content.footer)
		}
		if err != nil {
			return err
		}
		if _, err := w.Write(batches); err != nil {
			return err
		}
	}
}

func writeFooter(w io.Writer, e plan.Entry, f *plan.Footer) error {
	footer, err := plan.OriginalFooter(e, f.Chunks, f.Aborted)
	if err != nil {
		return err
	}
	_, err = w.Write(footer)
	return err
}

// CopyTo copies an object to another store, under the same key and at the rate of uploads. A damaged one is not copied.
func (s *Service) CopyTo(ctx context.Context, to objstore.Store, dir plan.Dir, o plan.Object) error {
	if o.Manifest {
		m, err := LoadManifest(ctx, s.store, dir, o.Name)
		if err != nil {
			return err
		}
		return to.Put(ctx, o.Key(dir), bytes.NewReader(m.Encode()))
	}

	footer, err := loadFooter(ctx, s.store, dir, o.Entry)
	if err != nil {
		return err
	}
	return putWritten(ctx, to, o.Key(dir), func(w io.Writer) error {
		err := ReadObject(ctx, s.store, dir, o.Entry, -1, func(v batch.View) error {
			if _, err := w.Write(v); err != nil {
				return err
			}
			return s.uploadRate.wait(ctx, int64(len(v)))
		})
		if err != nil {
			return err
		}
		return writeFooter(w, o.Entry, footer)
	})
}

// putWritten stores what write writes. If that fails, an existing object stays as it is.
func putWritten(ctx context.Context, store objstore.Store, key string, write func(io.Writer) error) error {
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		buffered := bufio.NewWriterSize(w, 64<<10)
		err := write(buffered)
		if err == nil {
			err = buffered.Flush()
		}
		w.CloseWithError(logError(err))
		written <- err
	}()

	putErr := store.Put(ctx, key, r)
	_ = r.Close() // It cannot fail, and ends a writer whose content the store has not taken.
	if err := <-written; err != nil && !errors.Is(err, io.ErrClosedPipe) {
		return err
	}
	return putErr
}

// CopyAnew takes an object that cannot be rebuilt out of the partition's copy, so that the log is uploaded again. The unfinished
// backup point must be cut again afterwards, because a compacted log may be cleaned beyond its end. For a segment of a tiered
// partition the error is one of IsDamage.
func (s *Service) CopyAnew(ctx context.Context, id meta.PartitionID, epoch int32, point int64, damaged plan.Object) error {
	l, err := s.leadingIn(id, epoch)
	if err != nil {
		return err
	}
	ctx, release, err := l.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()

	err = untilNoConflict(func() error {
		v, err := s.settledView(ctx, l)
		switch {
		case err != nil:
			return err
		case v.image.LastPoint() != point:
			return fmt.Errorf("backup point %d is not the newest", point)
		case !slices.ContainsFunc(v.manifest.Live(v.pointer), func(e plan.Entry) bool { return e.Name == damaged.Name }):
			return nil // A new manifest without pieces is enough.
		case v.pointer.Mode == meta.ModeTiered:
			return plan.ErrNotRebuilt
		}
		l.uploaded = plan.Change{}
		return s.commitPointer(ctx, l, v, plan.Emptied(v.pointer, v.local.Start))
	})
	if err != nil {
		return err
	}
	return s.commitManifest(ctx, l, plan.Change{DropPieces: true})
}
