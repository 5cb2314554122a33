// SPDX-License-Identifier: Apache-2.0

package objects

// Up to release 0.5, records of a recursive schema had no schema, and so their files have inferred
// columns. A query over a directory fails if its files disagree, so such a topic keeps these columns.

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
		return false, nil
	}
	w.unexamined[r.Origin] = r.Offset

	isInferred, err := w.hasInferredFiles(ctx, r, row)
	if err != nil && !w.wantsJSONFields {
		return false, fmt.Errorf("the schema of %s is recursive, and it is unknown which columns its earlier files have; let the connector "+
			"read them, or set %s to %s if release 0.5 or an earlier one began the directory, and otherwise to %s: %w",
			r.Topic, recursiveSetting, convert.RecursiveSchemaless, convert.RecursiveJSONFields, err)
	}
	maps.DeleteFunc(w.unexamined, func(p connect.TopicPartition, _ int64) bool { return p.Topic == r.Origin.Topic })

	w.inferredTopics[r.Topic] = isInferred
	if w.inferredTopics[r.Topic] {
		w.task.Log().Warn("keeping the inferred columns of the last file, in which decimals are doubles and a uint64 can be negative; "+
			"write to a new directory to get the types of the schema", "topic", r.Topic)
	}
	return w.inferredTopics[r.Topic], nil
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
