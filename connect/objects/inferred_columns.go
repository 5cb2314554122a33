// SPDX-License-Identifier: Apache-2.0

package objects

// Up to release 0.5, records of a recursive schema had no schema, and so their files have inferred
// columns. A query over a directory fails if its files disagree, so such a topic keeps these columns.

import (
	"context"
	"io"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/convert/values"
)

// followInferred reports whether the record has shown that its topic's columns are inferred, and so must be prepared again.
func (w *writer) followInferred(ctx context.Context, r *connect.Record, row *row) (bool, error) {
	if row.encoder == nil || !values.HasJSONFields(r.Value.Schema) || w.inferredTopics[r.Topic] {
		return false, nil
	}
	if _, isNew := w.unexamined[r.Origin]; !isNew {
		return false, nil
	}
	w.unexamined[r.Origin] = r.Offset

	// The record's own partition may have no file yet.
	for p, offset := range w.unexamined {
		if p.Topic != r.Origin.Topic || w.partitions[p] == nil || w.inferredTopics[r.Topic] {
			continue
		}
		delete(w.unexamined, p)

		sample := *r
		sample.Origin, sample.Offset = p, offset
		dir, _ := w.layout.appendDir(nil, &sample, row.time) // It has succeeded for r.
		err := w.readLastFile(ctx, &sample, string(dir), func(file *io.SectionReader) (err error) {
			w.inferredTopics[r.Topic], err = format.IsInferred(file)
			return err
		})
		if err != nil {
			return false, err
		}
	}
	if w.inferredTopics[r.Topic] {
		w.task.Log().Warn("keeping the inferred columns of the last file, in which decimals are doubles and a uint64 can be negative; "+
			"write to a new directory to get the types of the schema", "topic", r.Topic)
	}
	return w.inferredTopics[r.Topic], nil
}

// rereader is the runtime's task, which still has the bytes of a record.
type rereader interface {
	ReadWithoutSchema(r *connect.Record) (connect.Data, error)
}

func (w *writer) valueOf(r *connect.Record) (connect.Data, error) {
	if !w.inferredTopics[r.Topic] || !values.HasJSONFields(r.Value.Schema) {
		return r.Value, nil
	}
	if runtime, ok := w.task.(rereader); ok {
		return runtime.ReadWithoutSchema(r)
	}
	return connect.Data{Value: convert.WithoutSchema(r.Value)}, nil
}
