// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/connect/objects/internal/store"
)

// maxSearchedDirectories bounds the search for a partition's last file.
const maxSearchedDirectories = 200

// precedent lets a connector without a version of behaviour go on as its earlier output shows. The target is read only for
// records that 0.2 and 0.3 write differently.
type precedent struct {
	config      connect.Config
	former      format.Format   // as 0.2 wrote
	topics      map[string]bool // whether the files have the columns of 0.2; absent while that is open
	examined    map[sample]bool
	directories map[string]bool // whether a directory goes by the name that 0.2 gave it
}

// sample stands for the records of a partition that have one schema.
type sample struct {
	origin  connect.TopicPartition
	encoder format.Encoder
}

// newPrecedent returns nil if the version of behaviour is known.
func newPrecedent(c connect.Config, rowGroupBytes int) *precedent {
	if c.Behaviour() != connect.Unversioned {
		return nil
	}
	return &precedent{
		config: c, former: newFormat(asIn02(c), rowGroupBytes),
		topics: map[string]bool{}, examined: map[sample]bool{}, directories: map[string]bool{},
	}
}

// asIn02 sets what 0.2 did without a setting.
func asIn02(c connect.Config) connect.Config {
	return c.WithBehaviour(connect.Behaviour02).With("gregor.parquet.time", "time").With(format.PrecisionSetting, "64")
}

func (w *writer) formatOf(topic string) format.Format {
	if w.precedent != nil && w.precedent.topics[topic] {
		return w.precedent.former
	}
	return w.format
}

// followDirectory prefers the name that 0.2 gave to a directory, if only that one exists.
func (w *writer) followDirectory(ctx context.Context, row *row) error {
	if w.precedent == nil || len(row.otherDir) == 0 {
		return nil
	}

	known := w.precedent.directories
	isFormer, ok := known[string(row.dir)]
	if !ok {
		var err error
		if isFormer, err = w.hasOnly(ctx, string(row.otherDir), string(row.dir)); err != nil {
			return err
		}
		if isFormer {
			w.task.Log().Info("continuing a directory that is named as in release 0.2", "directory", string(row.otherDir))
		}
		if len(known) >= maxCachedDirectories {
			clear(known)
		}
		known[string(row.dir)] = isFormer
	}

	if isFormer {
		row.dir, row.otherDir = row.otherDir, row.dir
	}
	return nil
}

func (w *writer) hasOnly(ctx context.Context, dir, other string) (bool, error) {
	names, err := w.target.Marks(ctx, dir)
	if err != nil || len(names) == 0 {
		return false, err
	}

	names, err = w.target.Marks(ctx, other)
	return len(names) == 0, err
}

// followColumns reports whether the record has shown that its topic's files are an earlier release's, and must be prepared again.
func (w *writer) followColumns(ctx context.Context, r *connect.Record, row *row) (bool, error) {
	if isInferred, err := w.followInferred(ctx, r, row); isInferred || err != nil {
		return isInferred, err
	}

	p := w.precedent
	if p == nil || row.encoder == nil || p.examined[sample{r.Origin, row.encoder}] {
		return false, nil
	}
	if _, isSettled := p.topics[r.Topic]; isSettled {
		return false, nil
	}
	if len(p.examined) >= maxCachedDirectories {
		clear(p.examined)
	}
	p.examined[sample{r.Origin, row.encoder}] = true

	former := columnsOf(ctx, asIn02(p.config), r)
	current := columnsOf(ctx, p.config, r)
	if slices.Equal(former, current) {
		return false, nil
	}

	var written []string
	err := w.readLastFile(ctx, r, string(row.dir), func(file *io.SectionReader) (err error) {
		written, err = format.Columns(file)
		return err
	})
	if err != nil {
		return false, err
	}

	isFormer := hasOwn(written, former, current)
	if isFormer == hasOwn(written, current, former) {
		return false, nil
	}
	if isFormer {
		w.task.Log().Info("keeping the columns of release 0.2, which the last file has", "topic", r.Topic)
	}
	p.topics[r.Topic] = isFormer
	return isFormer, nil
}

// hasOwn reports whether a file has a column that only one of two releases writes.
func hasOwn(written, one, other []string) bool {
	own := map[string]bool{}
	for _, column := range one {
		own[column] = true
	}
	for _, column := range other {
		delete(own, column)
	}
	return slices.ContainsFunc(written, func(column string) bool { return own[column] })
}

// columnsOf returns the columns of a file with one record, or none if the record cannot be written.
func columnsOf(ctx context.Context, c connect.Config, r *connect.Record) []string {
	const rowGroupBytes = 1 << 20
	spooled, encoder, err := newFormat(c, rowGroupBytes).Spool(nil, r.Topic, r.Value)
	var file bytes.Buffer
	if err != nil || encoder.Encode(ctx, &file, sectionOf(spooled)) != nil {
		return nil
	}

	columns, _ := format.Columns(sectionOf(file.Bytes()))
	return columns
}

func sectionOf(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// readLastFile does nothing if the partition has no file that can ever be read. After other errors the next task asks again.
func (w *writer) readLastFile(ctx context.Context, r *connect.Record, dir string, read func(*io.SectionReader) error) error {
	last, err := w.lastObject(ctx, r, dir)
	if err != nil || last == nil {
		return err
	}

	err = w.readObject(ctx, *last, read)
	if errors.As(err, new(unreadableError)) {
		w.task.Log().Warn("the last file does not show which release wrote it", "directory", last.Dir, "error", err)
		return nil
	}
	return err
}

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
