// SPDX-License-Identifier: Apache-2.0

package objects

// This file has what the task does for the inferred columns of records without a schema.

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/connect/objects/internal/store"
)

// maxMixedFields bounds the warnings of a task, because the senders of records choose their fields.
const maxMixedFields = 20

// followEarlierTypes lets fields without a value keep the columns that they had before the task started.
func (w *writer) followEarlierTypes(ctx context.Context, r *connect.Record, row *row) error {
	inference, ok := row.encoder.(format.Inference)
	if !ok || !inference.WantsEarlierFile() {
		return nil
	}

	earlier, err := w.earlierFile(ctx, r, string(row.dir))
	if err == nil && earlier == nil {
		return inference.FollowEarlierFile(nil)
	} else if err == nil {
		err = w.readObject(ctx, *earlier, inference.FollowEarlierFile)
	}
	if isRefusal(err) || errors.As(err, new(unreadableError)) {
		w.task.Log().Warn("cannot read the types in the last file, so fields without a value become text", "topic", r.Topic, "error", err)
		inference.AssumeText()
	} else if err != nil {
		return fmt.Errorf("find the columns of the earlier files of %s: %w", r.Topic, err)
	}
	return nil
}

// earlierFile returns the last file of the record's partition, or else any file of its topic, or nil.
func (w *writer) earlierFile(ctx context.Context, r *connect.Record, dir string) (*store.Object, error) {
	if last, err := w.lastObject(ctx, r, dir); last != nil || err != nil {
		return last, err
	}

	levels := strings.Split(path.Clean(dir), "/")
	files, err := w.anyFile(ctx, r.Origin.Topic, levels[0], len(levels)-1)
	if len(files) == 0 {
		return nil, err
	}
	return &files[0], nil
}

// reportInference tells the user where a query over a file that was just written may mislead.
func (w *writer) reportInference(topic string, report format.Report) {
	if report.OverflowRows > 0 {
		w.task.Count("overflow_rows", int64(report.OverflowRows))
	}
	if len(report.MixedFields) > 0 {
		w.task.Count("files_with_mixed_types", 1)
	}
	for _, field := range report.MixedFields {
		name := fmt.Sprintf("%s: %.100s", topic, field)
		if !w.mixedFields[name] && len(w.mixedFields) < maxMixedFields {
			w.mixedFields[name] = true
			w.task.Log().Warn("a field has values of several types and is stored as text, so queries compare its numbers as text; "+
				"iceberg-sink keeps the type of a column", "field", name)
		}
	}
}
