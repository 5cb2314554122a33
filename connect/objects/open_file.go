// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/connect/objects/internal/format"
	"gregor/connect/objects/internal/store"
)

// openFile is an object that is being collected.
type openFile struct {
	store.Object
	*spool
	encoder             format.Encoder
	firstTime, deadline time.Time
	// countedBytes is the size that gregor.file.max.bytes limits. The spool is no larger.
	countedBytes int64
}

// begin opens a file in d. It finishes others early if there is no room.
func (w *writer) begin(ctx context.Context, p *partition, d *directory, first *row) error {
	if err := w.makeRoom(ctx, p, d, first.time); err != nil {
		return err
	}
	s, err := w.openSpool(ctx, p)
	if err != nil {
		w.task.Release(spoolBufferBytes)
		return err
	}
	d.file = &openFile{
		Object: store.Object{TopicPartition: p.TopicPartition, Dir: d.path}, spool: s,
		encoder: first.encoder, firstTime: first.time, deadline: w.rotation.deadline(w.now()),
	}
	d.hadFile = true
	w.files = append(w.files, d.file)
	p.openFiles++
	return nil
}

// finish encodes the file and stores it. After an error it stays open, and so holds back the committed offset.
func (w *writer) finish(ctx context.Context, f *openFile) error {
	content, err := f.content()
	if err != nil {
		return err
	}
	if f.encoder != nil {
		encoded, err := newSpool(w.spoolDir)
		if err != nil {
			return err
		}
		defer encoded.remove()
		if err := f.encoder.Encode(ctx, encoded, content); err != nil {
			return err
		}
		if content, err = encoded.content(); err != nil {
			return err
		}
	}
	if err := w.target.Put(ctx, f.Object, content); errors.Is(err, store.ErrNotTagged) {
		w.task.Count("files_not_tagged", 1)
		w.task.Log().Warn("cannot tag an object", "error", err)
	} else if err != nil {
		return err
	}
	w.reportInference(f)
	w.task.Count("files_written", 1)
	w.task.Count("bytes_written", content.Size())
	w.discard(f)
	return nil
}

func (w *writer) discard(f *openFile) {
	f.remove()
	w.task.Release(spoolBufferBytes)
	w.files = slices.DeleteFunc(w.files, func(other *openFile) bool { return other == f })
	p := w.partitions[f.TopicPartition]
	p.directories[f.Dir].file = nil
	p.openFiles--
}
