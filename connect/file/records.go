// SPDX-License-Identifier: Apache-2.0

package file

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unsafe"

	"gregor/connect"
	"gregor/internal/service/connect/logevent"
	"gregor/internal/service/connect/packed"
)

var (
	stringSchema = &connect.Schema{Kind: connect.KindString}
	bytesSchema  = &connect.Schema{Kind: connect.KindBytes}
)

// batch collects the records of one Read.
type batch struct {
	task                     connect.Task
	topic, format, host, app string
	maxRecords, maxBytes     int
	containers               bool           // The files are logs of containers.
	rules                    splitter       // without a chunk
	packed                   *packed.Buffer // nil if each line is a record of its own

	records []connect.Record
	used    int // the length of records in the Read before
	lines   int
	bytes   int
	warned  bool // about undecodable lines
}

func newBatch(c connect.Config, t connect.Task) (*batch, error) {
	host, _ := os.Hostname()
	b := &batch{
		task: t, topic: c.String("topic"), format: c.String("format"), maxRecords: c.Int("batch.size"),
		host: cmp.Or(c.String("event.host"), host), app: c.String("event.app"),
		maxBytes: minReadBytes, rules: splitter{maxBytes: c.Int("max.line.bytes")}, containers: c.Bool(containerSetting),
	}
	var err error
	if b.rules.charset, err = findCharset(c.String("encoding")); err == nil && c.Has("multiline.start") {
		b.rules.start, err = regexp.Compile(c["multiline.start"])
	}
	return b, err
}

// reset leaves the last records in their array for add, and frees older ones.
func (b *batch) reset() {
	n := len(b.records)
	clear(b.records[n:max(n, b.used)])
	b.records = b.records[:0]
	b.used = n
	b.lines = 0
	b.bytes = 0
	if b.packed != nil {
		b.packed.Reset()
	}
}

// add appends a record like template, whose value the caller sets. It writes only what differs from the record
// that was there, since each pointer costs a write barrier while the garbage collector runs.
func (b *batch) add(template *connect.Record) *connect.Record {
	n := len(b.records)
	if n == cap(b.records) {
		b.records = slices.Grow(b.records, 1)
	}
	b.records = b.records[:n+1]
	r := &b.records[n]
	r.Time = template.Time
	if r.Topic == "" || r.Position != nil || r.Headers != nil {
		*r = *template
	}
	return r
}

func (b *batch) full() bool { return b.lines >= b.maxRecords || b.bytes > b.maxBytes-minChunk }

// templates returns what all records of a file have in common.
func (b *batch) templates(name string) (connect.Record, logevent.Event) {
	record := connect.Record{Topic: b.topic, Partition: connect.AnyPartition, Time: time.Now(), Value: connect.Data{Schema: b.lineSchema()}}
	event := logevent.Event{Time: record.Time, Host: b.host, File: name}
	if b.format == "event" {
		event.App = cmp.Or(b.app, strings.TrimSuffix(filepath.Base(name), filepath.Ext(name)))
		record.Key = connect.Data{Schema: stringSchema, Value: b.host}
	}
	return record, event
}

// fill takes records from s. Their strings share the chunk's memory.
func (b *batch) fill(s *splitter, name string) {
	record, event := b.templates(name)
	isText := b.format != "bytes"
	s.validate()
	for ; b.lines < b.maxRecords; b.lines++ {
		p, ok := s.next()
		if !ok {
			break
		}
		if isText && s.at > s.validUTF8 {
			p.raw = b.decode(s.charset, p.raw, name)
		}
		if b.packed != nil && !p.continued {
			b.packed.Add(p.raw)
			continue
		} else if b.packed != nil {
			b.addPacked(&record)
			p.raw = strings.Clone(p.raw) // see text
		}
		b.addLine(&record, &event, p)
	}
	b.bytes += s.at
	if b.packed != nil {
		b.addPacked(&record)
	}
}

// addLine adds a record for a piece, which has been decoded unless the format is bytes.
func (b *batch) addLine(template *connect.Record, event *logevent.Event, p piece) {
	r := b.add(template)
	switch b.format {
	case "line":
		r.Value.Value = p.raw
	case "bytes":
		r.Value.Value = []byte(p.raw)
	default:
		event.Message = p.raw
		r.Value = event.Data()
	}
	if p.continued {
		r.Headers = logevent.Continued(nil)
		b.task.Count("split_lines", 1)
	}
}

// Cut implements logevent.Cutter.
func (*batch) Cut(r connect.Record, n int) []connect.Record { return logevent.Cut(r, n) }

// Pack implements packed.Source.
func (b *batch) Pack(kind connect.Kind) {
	if b.format != "event" && !b.containers && kind == b.lineSchema().Kind {
		b.packed = packed.NewBuffer()
	}
}

func (b *batch) lineSchema() *connect.Schema {
	if b.format == "bytes" {
		return bytesSchema
	}
	return stringSchema
}

func (b *batch) addPacked(template *connect.Record) {
	if values := b.packed.Take(); values != nil {
		b.add(template).Value.Value = values
	}
}

// text returns a chunk for fill. It needs no copy if lines are packed, since no record then refers to it.
func (b *batch) text(chunk []byte) string {
	if b.packed != nil {
		return unsafe.String(unsafe.SliceData(chunk), len(chunk))
	}
	return string(chunk)
}

func (b *batch) decode(c charset, raw, name string) string {
	text, valid := c.decode(raw)
	if valid {
		return text
	}
	b.task.Count("undecodable_lines", 1)
	if !b.warned {
		b.warned = true
		b.task.Log().Warn("bytes that are not UTF-8 were replaced; set encoding (such as windows-1252) or format=bytes", "file", name)
	}
	return text
}
