// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/connect/objects/internal/store"
	"gregor/internal/base/descriptors"
	"gregor/internal/service/connect/convert"
)

// sink is a connector, given by the function that opens its target.
type sink func(context.Context, connect.Config, store.Naming) (store.Store, error)

func (sink) Plan(_ context.Context, c connect.Config, maxTasks int) ([]connect.Config, error) {
	return c.Repeat(maxTasks), nil
}

func (openTarget sink) Open(ctx context.Context, c connect.Config, task connect.Task) (_ connect.SinkTask, err error) {
	w := &writer{
		task: task, format: newFormat(c, task.Budget()/4), now: time.Now, partitions: map[connect.TopicPartition]*partition{},
		skipNull: c.String("behavior.on.null.values") == "ignore", filesPerPartition: c.Int(openFilesSetting),
		inferredTopics: map[string]bool{}, unexamined: map[connect.TopicPartition]int64{},
		wantsJSONFields: c.String(recursiveSetting) == convert.RecursiveJSONFields, markedTopics: map[string]time.Time{},
		mixedFields: map[string]bool{}, descriptorLimit: descriptors.Read(),
	}
	if c.Bool("report.null.values.to.dlq") && c.String("errors.tolerance") == "all" {
		w.skipNull = false // The runtime skips a bad record too, and writes the dead letter.
	}
	if w.layout, err = newLayout(c); err != nil {
		return nil, err
	}
	w.rotation = newRotation(c, w.layout)
	w.spoolPerPartition = max(fewOpenFiles*w.rotation.maxBytes, usualSpoolBytes)
	if w.spoolDir, err = task.SpoolDir(); err != nil {
		return nil, err
	}
	w.naming = store.Naming{
		Delimiter: cmp.Or(c.String("file.delim"), "+"), Extension: w.format.Extension(),
		Width: c.Int("filename.offset.zero.pad.width"),
	}
	target, err := openTarget(ctx, c, w.naming)
	if err != nil {
		return nil, err
	}
	w.target, w.maxRequests = store.ByTopicID(target, task), maxRequests(target, w.descriptorLimit)
	return w, nil
}

// writer is the task of all three sinks. An error of the target ends it: the next task finds out
// from the target what was written.
type writer struct {
	task              connect.Task
	target            store.Store
	naming            store.Naming
	format            format.Format
	layout            layout
	rotation          rotation
	skipNull          bool
	filesPerPartition int
	spoolPerPartition int64
	maxRequests       int
	descriptorLimit   descriptors.Limit
	spoolDir          string
	now               func() time.Time

	partitions map[connect.TopicPartition]*partition
	files      []*openFile // oldest first
	shortage   shortage

	inferredTopics map[string]bool                  // see followInferred
	markedTopics   map[string]time.Time             // when markJSONFields last wrote each mark
	unexamined     map[connect.TopicPartition]int64 // the committed offsets of the partitions that followInferred has yet to look at

	mixedFields map[string]bool // the fields that reportInference has warned about

	// wantsJSONFields is set if the user has chosen the columns for a directory whose files cannot be read.
	wantsJSONFields bool
}

// row is a record that is ready for its file.
type row struct {
	time      time.Time
	dir, data []byte
	otherDir  []byte // empty unless layout.appendOtherDir gives one
	encoder   format.Encoder
}

func (w *writer) Assigned(ctx context.Context, committed map[connect.TopicPartition]int64) (map[connect.TopicPartition]int64, error) {
	for p, offset := range committed {
		if err := w.target.Claim(ctx, p); err != nil {
			return nil, err
		}
		w.Revoked([]connect.TopicPartition{p})
		w.unexamined[p] = max(offset, 0)
		w.partitions[p] = &partition{TopicPartition: p, directories: map[string]*directory{}}
	}
	return nil, nil
}

func (w *writer) Write(ctx context.Context, records []connect.Record) error {
	now := w.now()
	var row row
	for i := range records {
		r := &records[i]
		p := w.partitions[r.Origin]
		if r.Offset < p.next {
			return fmt.Errorf("the offsets of %s-%d went back from %d to %d", p.Topic, p.Partition, p.next, r.Offset)
		}
		if r.Value.Value != nil || !w.skipNull {
			if err := w.write(ctx, records, i, &row, now); err != nil {
				return err
			}
		}
		p.next = r.Offset + 1
	}
	return nil
}

// write adds the record at an index of a Write to its file.
func (w *writer) write(ctx context.Context, records []connect.Record, index int, row *row, now time.Time) error {
	r := &records[index]
	row.encoder = nil
	fault := w.prepare(row, r, now)
	changed, err := w.followInferred(ctx, r, row)
	if err != nil {
		return err
	}
	if changed {
		fault = w.prepare(row, r, now)
	}
	if fault != nil {
		return &connect.RecordError{Index: index, Err: fault}
	}

	if err := w.followEarlierTypes(ctx, r, row); err != nil {
		return err
	}
	p := w.partitions[r.Origin]
	if p.directories[string(row.dir)] == nil {
		if err := w.listAhead(ctx, records[index:], now); err != nil {
			return err
		}
	}
	return w.add(ctx, p, r, row)
}

func (w *writer) prepare(row *row, r *connect.Record, now time.Time) (err error) {
	if r.Value.Value == nil {
		return errors.New("the value is null; behavior.on.null.values=ignore skips tombstones")
	}
	if err := w.place(row, r, now); err != nil {
		return err
	}
	value, err := w.valueOf(r)
	if err != nil {
		return err
	}
	row.data, row.encoder, err = w.format.Spool(row.data[:0], r.Topic, value)
	return err
}

// place sets the time and the directories of a row.
func (w *writer) place(row *row, r *connect.Record, now time.Time) (err error) {
	if row.time, err = w.layout.timeOf(r, now); err != nil {
		return err
	}
	if row.dir, err = w.layout.appendDir(row.dir[:0], r, row.time); err != nil {
		return err
	}
	row.otherDir = w.layout.appendOtherDir(row.otherDir[:0], row.dir, r, row.time)
	return nil
}

func (w *writer) add(ctx context.Context, p *partition, r *connect.Record, row *row) error {
	if len(row.otherDir) > 0 {
		other, err := p.directory(row.otherDir).objectAt(ctx, w.target, r.Offset)
		if err != nil {
			return err
		}
		if other != nil && other.Last != store.Unknown {
			return w.skip(p, r, other)
		}
	}
	d := p.directory(row.dir)
	existing, err := d.objectAt(ctx, w.target, r.Offset)
	if err != nil {
		return err
	}
	if f := d.file; f != nil && (existing != nil || f.encoder != row.encoder || w.rotation.isTooLate(f, row.time)) {
		if err := w.finish(ctx, f); err != nil {
			return err
		}
	}
	if existing != nil && existing.Last != store.Unknown {
		return w.skip(p, r, existing)
	}
	if d.file == nil {
		if err := w.begin(ctx, p, d, row); err != nil {
			return err
		}
		d.file.First, d.file.Replace = r.Offset, existing != nil
	}
	f := d.file
	f.Last, f.Records = r.Offset, f.Records+1
	f.countedBytes += int64(format.CountedBytes(row.data, row.encoder))
	p.spooledBytes += int64(len(row.data))
	if _, err := f.Write(row.data); err != nil {
		return err
	}
	if w.rotation.isFull(f) {
		return w.finish(ctx, f)
	}
	return w.limitSpool(ctx, p)
}

// skip passes over a record that an object has already. The times reveal an earlier topic of that name
// where no id does: another program wrote the object, or the mark was deleted.
func (w *writer) skip(p *partition, r *connect.Record, o *store.Object) error {
	const clockSkew = 10 * time.Second
	if r.Offset == 0 && r.Time.After(o.Modified.Add(clockSkew)) && r.Time.Before(w.now().Add(clockSkew)) {
		return connect.Permanent(fmt.Errorf("%s has a file for offset 0 of %s-%d that is older than that record: "+
			"if the topic was created anew, move its old files away or change topics.dir", o.Dir, p.Topic, p.Partition))
	}
	w.task.Count("records_already_written", 1)
	if !p.skipped {
		p.skipped = true
		w.task.Log().Info("skipping records that are in files already", "directory", o.Dir, "partition", p.Partition, "from", r.Offset)
	}
	return nil
}

func (w *writer) Flush(ctx context.Context, force bool) (map[connect.TopicPartition]int64, error) {
	now := w.now()
	due := slices.DeleteFunc(slices.Clone(w.files), func(f *openFile) bool { return !force && now.Before(f.deadline) })
	if err := w.finish(ctx, due...); err != nil {
		return nil, err
	}
	w.reportWaiting()
	if len(w.files) == 0 {
		return nil, nil
	}
	return w.Durable(), nil
}

// Durable implements connect.ProgressReporter. A file that could not be stored is still open, and so holds its partition back.
func (w *writer) Durable() map[connect.TopicPartition]int64 {
	durable := map[connect.TopicPartition]int64{}
	for id, p := range w.partitions {
		if p.next > 0 {
			durable[id] = p.next
		}
	}
	for _, f := range w.files {
		durable[f.TopicPartition] = min(durable[f.TopicPartition], f.First)
	}
	return durable
}

func (w *writer) Revoked(partitions []connect.TopicPartition) {
	for _, f := range slices.Clone(w.files) {
		if slices.Contains(partitions, f.TopicPartition) {
			w.discard(f)
		}
	}
	for _, p := range partitions {
		delete(w.partitions, p)
	}
}

func (w *writer) Close() error {
	for len(w.files) > 0 {
		w.discard(w.files[0])
	}
	return w.target.Close()
}
