// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/objstore"
	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
)

// Source is a partition from which another one is restored.
type Source struct {
	Store objstore.Store
	// SameStore tells whether Store is that of the Service, which can then copy by itself.
	SameStore bool
	Dir       plan.Dir
	Manifest  *plan.Manifest
	// Start is the log start offset.
	Start int64
}

// CopyEntries restores entries of a tiered partition from store to store. It skips those that the partition has. It returns
// when the leader's log continues after them.
func (s *Service) CopyEntries(ctx context.Context, topic meta.UUID, index, epoch int32, source Source, entries []plan.Entry) error {
	l, err := s.leadingIn(meta.PartitionID{Topic: topic, Index: index}, epoch)
	if err != nil {
		return err
	}
	ctx, release, err := l.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()

	if err := s.RaiseStart(ctx, l.partition, source.Start); err != nil {
		return err
	}
	if err := s.awaitLeading(ctx, l); err != nil {
		return err
	}
	v, err := s.settledView(ctx, l)
	if err != nil {
		return err
	}
	if v.pointer.Mode != meta.ModeTiered {
		return fmt.Errorf("topic %s is not tiered", l.partition.Topic())
	}

	entries = plan.Above(entries, v.pointer.End)
	if len(entries) == 0 {
		return nil
	}
	if err := s.compare(ctx, l, v); err != nil {
		return err
	}

	copies := slices.Clone(entries)
	for i := range copies {
		copies[i].Name = meta.ObjectName{Number: copies[i].First, Epoch: l.epoch, Nonce: newNonce()}
	}
	err = wait.InParallel(len(copies), s.settings().Uploads, func(i int) error {
		key := l.dir.Data(copies[i].Name)
		if err := s.uploads.do(ctx, func() error { return source.copyTo(ctx, s.store, key, entries[i]) }); err != nil {
			return err
		}
		return CheckObject(ctx, s.store, l.dir, copies[i])
	})
	if err != nil {
		s.discard(ctx, l, copies...)
		return err
	}

	if err := s.commitManifest(ctx, l, plan.Change{Entries: copies, Epochs: source.Manifest.Epochs}); err != nil {
		return err
	}
	return s.awaitLeading(ctx, l)
}

// awaitLeading waits while the leader's log is emptied to continue at the uploaded end.
func (s *Service) awaitLeading(ctx context.Context, l *ledPartition) error {
	for !l.leads() {
		if epoch, _ := l.partition.LeaderEpoch(); epoch != l.epoch {
			return kerr.NotLeaderForPartition
		}
		if err := wait.Sleep(ctx, 2*time.Millisecond); err != nil {
			return err
		}
	}
	return s.ctx.Err()
}

// copyTo copies an object, and fails if any byte of it is damaged.
func (s Source) copyTo(ctx context.Context, store objstore.Store, key string, e plan.Entry) error {
	if s.SameStore {
		if err := ReadObject(ctx, s.Store, s.Dir, e, 0, func(batch.View) error { return nil }); err != nil {
			return err
		}
		return store.Copy(ctx, s.Dir.Data(e.Name), key)
	}

	content, pipe := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		pipe.CloseWithError(s.writeObject(ctx, pipe, e))
	}()
	err := store.Put(ctx, key, content)
	content.Close()
	<-done
	return err
}

func (s Source) writeObject(ctx context.Context, to io.Writer, e plan.Entry) error {
	buffered := bufio.NewWriterSize(to, 256<<10)
	err := ReadObject(ctx, s.Store, s.Dir, e, 0, func(v batch.View) error {
		_, err := buffered.Write(v)
		return err
	})
	if err != nil {
		return err
	}

	footer, err := s.Store.Get(ctx, s.Dir.Data(e.Name), e.DataBytes, e.Size-e.DataBytes)
	if err != nil {
		return err
	}
	defer footer.Close()
	if _, err := io.Copy(buffered, footer); err != nil {
		return err
	}
	return buffered.Flush()
}
