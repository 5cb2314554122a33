// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"syscall"

	"gregor/connect"
	"gregor/connect/objects/internal/store"
)

// This file finds and reads the files that a topic already has, whose columns new files must continue.

// maxSearchedDirectories bounds the search for a partition's last file.
const maxSearchedDirectories = 200

// unreadableError is about a file that is damaged, or that the target refuses.
type unreadableError struct{ error }

// isRefusal reports whether the target would give the same error again.
func isRefusal(err error) bool {
	return errors.As(err, new(*connect.PermanentError)) || errors.Is(err, fs.ErrPermission)
}

func (w *writer) readObject(ctx context.Context, o store.Object, read func(*io.SectionReader) error) error {
	copied, err := newSpool(w.spoolDir)
	if err != nil {
		return err
	}
	defer copied.remove()

	refusal := w.target.Get(ctx, o, copied)
	if refusal != nil && !isRefusal(refusal) {
		return refusal
	}
	content, err := copied.content()
	if err != nil {
		return err
	}

	if err := read(content); err != nil {
		return unreadableError{fmt.Errorf("the file of partition %d from offset %d in %s: %w", o.Partition, o.First, o.Dir, cmp.Or(refusal, err))}
	}
	return nil
}

// lastObject searches the record's directory, and then the topic's others, last name first, for the object with the highest offset.
func (w *writer) lastObject(ctx context.Context, r *connect.Record, own string) (last *store.Object, _ error) {
	own = path.Clean(own)
	topicDir, _, _ := strings.Cut(own, "/")
	pending := []string{own}
	if w.layout.pattern != nil || w.layout.fields != nil {
		pending = []string{topicDir, own}
	}

	for searched := 0; len(pending) > 0 && searched < maxSearchedDirectories; searched++ {
		dir := pending[len(pending)-1]
		pending = pending[:len(pending)-1]

		var names []string
		var listing store.Listing
		var err error
		if strings.Count(dir, "/") < strings.Count(own, "/") {
			names, err = w.target.Marks(ctx, dir)
		} else {
			listing, err = w.target.List(ctx, r.Origin, dir, r.Offset)
		}
		if err != nil && !errors.Is(err, syscall.ENOTDIR) && !errors.Is(err, fs.ErrPermission) {
			return nil, err
		}

		for _, name := range names {
			if !isOfQueryEngine(name) {
				pending = append(pending, path.Join(dir, name))
			}
		}
		for _, o := range listing.Objects {
			if last == nil || o.First > last.First {
				last = &o
			}
		}
		if last != nil && (w.layout.pattern != nil || last.Last == r.Offset-1) { // No later one is to be expected.
			break
		}
	}
	return last, nil
}

// isOfQueryEngine knows names such as _SUCCESS, which unlike _id=1 are no directories of records.
func isOfQueryEngine(name string) bool {
	return strings.IndexAny(name, "._") == 0 && !strings.Contains(name, "=")
}
