// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"gregor/connect/objects/internal/format"
	"gregor/connect/objects/internal/store"
)

// maxBatchBytes bounds the spool space for the encoded copies of files that are stored together. A larger file is stored alone.
const maxBatchBytes = 64 << 20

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

// upload is a file that is ready to be stored.
type upload struct {
	file    *openFile
	content *io.SectionReader
	report  format.Report
}

// finish encodes files and stores them. A file that could not be stored stays open, and so holds back the committed offset.
func (w *writer) finish(ctx context.Context, files ...*openFile) error {
	for len(files) > 0 {
		count, size := 1, files[0].size
		for count < min(len(files), w.maxRequests) && size+files[count].size <= maxBatchBytes {
			count, size = count+1, size+files[count].size
		}
		if err := w.finishBatch(ctx, files[:count]); err != nil {
			return err
		}
		files = files[count:]
	}
	return nil
}

// finishBatch encodes one file at a time, because files share their encoders.
func (w *writer) finishBatch(ctx context.Context, files []*openFile) (err error) {
	uploads := make([]upload, len(files))
	for i, f := range files {
		u := &uploads[i]
		u.file = f
		if u.content, err = f.content(); err != nil {
			return err
		}
		if f.encoder == nil {
			continue
		}

		encoded, err := newSpool(w.spoolDir)
		if err != nil {
			return err
		}
		defer encoded.remove()
		if err := f.encoder.Encode(ctx, encoded, u.content); err != nil {
			return err
		}
		if u.content, err = encoded.content(); err != nil {
			return err
		}
		if inference, ok := f.encoder.(format.Inference); ok {
			u.report = inference.Report()
		}
	}
	return w.put(ctx, uploads)
}

// put returns the first error, after it has dealt with the files that were stored.
func (w *writer) put(ctx context.Context, uploads []upload) (first error) {
	errs := w.request(len(uploads), func(i int) error { return w.target.Put(ctx, uploads[i].file.Object, uploads[i].content) })
	for i, u := range uploads {
		if errors.Is(errs[i], store.ErrNotTagged) {
			w.task.Count("files_not_tagged", 1)
			w.task.Log().Warn("cannot tag an object", "error", errs[i])
		} else if errs[i] != nil {
			first = cmp.Or(first, errs[i])
			continue
		}

		w.reportInference(u.file.Topic, u.report)
		w.task.Count("files_written", 1)
		w.task.Count("bytes_written", u.content.Size())
		w.discard(u.file)
	}
	return first
}

func (w *writer) discard(f *openFile) {
	f.remove()
	w.task.Release(spoolBufferBytes)
	w.files = slices.DeleteFunc(w.files, func(other *openFile) bool { return other == f })
	p := w.partitions[f.TopicPartition]
	p.directories[f.Dir].file = nil
	p.openFiles--
	p.spooledBytes -= f.size
}
