// SPDX-License-Identifier: Apache-2.0

package objects

// The existing files of a recursive schema may have been written without that schema, with inferred
// columns. A query over a directory fails if its files disagree, so such a topic keeps these columns.
//
// A connector may lack the right to read its files. So a mark, which a listing shows, precedes the files with the schema's columns,
// and unreadable files without that mark count as files with inferred columns.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/connect/objects/internal/store"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/convert/values"
)

const recursiveSetting = "value.converter." + convert.RecursiveSetting

// followInferred reports whether the record has shown that its topic's columns are inferred, and so must be prepared again.
func (w *writer) followInferred(ctx context.Context, r *connect.Record, row *row) (bool, error) {
	if row.encoder == nil || !values.HasJSONFields(r.Value.Schema) || w.inferredTopics[r.Topic] {
		return false, nil
	}
	if _, isNew := w.unexamined[r.Origin]; !isNew {
		return false, w.markJSONFields(ctx, r.Topic)
	}
	w.unexamined[r.Origin] = r.Offset

	isInferred, err := w.hasInferredFiles(ctx, r, row)
	if isRefusal(err) || errors.As(err, new(unreadableError)) {
		isInferred, err = w.assumeInferred(ctx, r.Topic, err)
	}
	if err != nil {
		return false, fmt.Errorf("find the columns of the earlier files of %s: %w", r.Topic, err)
	}
	maps.DeleteFunc(w.unexamined, func(p connect.TopicPartition, _ int64) bool { return p.Topic == r.Origin.Topic })

	if !isInferred {
		return false, w.markJSONFields(ctx, r.Topic)
	}
	w.inferredTopics[r.Topic] = true
	w.task.Log().Warn("keeping the inferred columns of the last file, in which decimals are doubles and a uint64 can be negative; "+
		"write to a new directory to get the types of the schema", "topic", r.Topic)
	return true, nil
}

// assumeInferred decides for a topic whose files cannot be read, in the same way in every task.
func (w *writer) assumeInferred(ctx context.Context, topic string, cause error) (bool, error) {
	marks, err := w.target.Marks(ctx, store.ColumnsMarkDir(topic))
	if err != nil && !isRefusal(err) {
		return false, err
	}
	if w.wantsJSONFields || slices.Contains(marks, convert.RecursiveJSONFields) {
		return false, nil
	}

	w.task.Log().Warn("cannot read the earlier files of a recursive schema, and assumes inferred columns; let the connector "+
		"read them, or set "+recursiveSetting, "topic", topic, "error", cause)
	return true, nil
}

// markJSONFields tolerates a refusal, because a stored connector must not need a new permission.
func (w *writer) markJSONFields(ctx context.Context, topic string) error {
	now := w.now()
	if now.Sub(w.markedTopics[topic]) < store.MarkRenewal {
		return nil
	}

	err := w.target.Mark(ctx, store.ColumnsMarkDir(topic), convert.RecursiveJSONFields)
	if isRefusal(err) {
		w.task.Log().Warn("cannot mark the columns of a recursive schema; if the connector may not read its files either, set "+
			recursiveSetting+"="+convert.RecursiveJSONFields, "topic", topic, "error", err)
	} else if err != nil {
		return err
	}
	w.markedTopics[topic] = now
	return nil
}

// hasInferredFiles fails if there are earlier files, and it can read none.
func (w *writer) hasInferredFiles(ctx context.Context, r *connect.Record, row *row) (isInferred bool, _ error) {
	files, err := w.earlierFiles(ctx, r, row)
	if err != nil {
		return false, err
	}

	var failures []error
	for _, o := range files {
		err := w.readObject(ctx, o, func(file *io.SectionReader) (err error) {
			isInferred, err = format.IsInferred(file)
			return err
		})
		if errors.As(err, new(unreadableError)) {
			failures = append(failures, err)
		} else if err != nil || isInferred {
			return isInferred, err
		}
	}
	if len(files) > 0 && len(failures) == len(files) {
		return false, failures[0]
	}
	return false, nil
}

// earlierFiles returns the last file of each of the task's new partitions, or else any file of the topic.
func (w *writer) earlierFiles(ctx context.Context, r *connect.Record, row *row) (files []store.Object, _ error) {
	for p, offset := range w.unexamined {
		if p.Topic != r.Origin.Topic || w.partitions[p] == nil {
			continue
		}

		sample := *r
		sample.Origin, sample.Offset = p, offset
		dir, _ := w.layout.appendDir(nil, &sample, row.time) // It has succeeded for r.
		last, err := w.lastObject(ctx, &sample, string(dir))
		if err != nil {
			return nil, err
		}
		if last != nil {
			files = append(files, *last)
		}
	}
	if len(files) > 0 {
		return files, nil
	}

	levels := strings.Split(path.Clean(string(row.dir)), "/")
	return w.anyFile(ctx, r.Origin.Topic, levels[0], len(levels)-1)
}

// anyFile returns at most one file of a topic that lies depth directories below dir. It tries the last names first.
func (w *writer) anyFile(ctx context.Context, topic, dir string, depth int) ([]store.Object, error) {
	names, err := w.target.Marks(ctx, dir)
	if err != nil && !errors.Is(err, syscall.ENOTDIR) {
		return nil, err
	}

	for _, name := range slices.Backward(names) {
		if o, ok := w.naming.ObjectOf(topic, dir, name); ok {
			return []store.Object{o}, nil
		}
		if depth == 0 || isOfQueryEngine(name) {
			continue
		}
		if found, err := w.anyFile(ctx, topic, path.Join(dir, name), depth-1); err != nil || found != nil {
			return found, err
		}
	}
	return nil, nil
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
