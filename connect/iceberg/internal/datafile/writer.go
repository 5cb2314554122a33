// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/schema"
)

var codecs = map[string]compress.Codec{
	"zstd": pageZstd{&parquet.Zstd}, "snappy": &parquet.Snappy, "gzip": &parquet.Gzip, "none": &parquet.Uncompressed,
}

// HasCodec tells whether NewWriter knows a codec.
func HasCodec(name string) bool { return codecs[name] != nil }

// maxPageBytes is the size from which a page is complete.
const maxPageBytes = 128 << 10

var pageBuffers = parquet.NewChunkBufferPool(8 << 10)

// Values go to the library in batches of this size, because each call has a cost for each column.
const (
	batchValues = 2048
	batchBytes  = 64 << 10
	// batchRows takes the place of batchValues in a wide table.
	batchRows = 16
	// valueBytes is the size of a parquet.Value.
	valueBytes = 24
)

// Writer writes one file. After an error it must not be used.
type Writer struct {
	to           io.Writer
	codec        string
	bufferBytes  int
	dictionaries dictionaries

	// file is nil during the first batch, which is the sample for choosing dictionaries.
	file   *parquet.Writer //nolint:staticcheck // The generic writer needs a Go type.
	root   column
	leaves []*column
	rows   int64

	// arena has the bytes of the values in the leaves' batches.
	arena   []byte
	batched int
	// size is that of the file without the batches, and flushed that of its complete row groups.
	size, flushed int64
}

// column is a field of the file's schema.
type column struct {
	field schema.Field
	parts []*column
	// repetition counts the lists and maps around the column.
	repetition int

	// The rest is used in primitive columns. low and high are the bounds of integers.
	index         int
	batch         []parquet.Value
	values, nulls int64
	low, high     int64
}

// NewWriter begins a file. bufferBytes is the size at which the caller means to end row groups.
func NewWriter(to io.Writer, columns []schema.Field, codec string, bufferBytes int) *Writer {
	w := &Writer{to: to, codec: codec, bufferBytes: bufferBytes}
	w.root.field = schema.Field{Type: schema.StructOf(columns...), Required: true}
	w.addParts(&w.root)
	return w
}

func (w *Writer) begin() {
	w.dictionaries = chooseDictionaries(w.leaves)

	// Version 1 pages with plain values or dictionaries are what every reader knows.
	layout := parquet.NewSchema("table", w.dictionaries.groupOf(w.root.field.Type.Fields))
	options := []parquet.WriterOption{
		layout, parquet.Compression(codecs[w.codec]), parquet.DataPageVersion(1),
		parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain),
		parquet.PageBufferSize(min(maxPageBytes, max(1<<10, w.bufferBytes/4/len(w.leaves)))), parquet.ColumnPageBuffers(pageBuffers),
		parquet.DataPageStatistics(false), parquet.WriteBufferSize(0),
	}

	// Bounds leave NaN out, but for Spark it is the greatest number, so Spark would skip rows that match.
	for i, path := range layout.Columns() {
		if w.leaves[i].field.Type.Kind.Form() == schema.FloatForm {
			options = append(options, parquet.SkipPageBounds(path...))
		}
	}
	w.file = parquet.NewWriter(w.to, options...) //nolint:staticcheck // The generic writer needs a Go type.
}

func (w *Writer) addParts(c *column) {
	if !c.field.Type.Kind.IsNested() {
		c.index = len(w.leaves)
		c.low, c.high = math.MaxInt64, math.MinInt64
		w.leaves = append(w.leaves, c)
	}

	for _, f := range c.field.Type.Fields {
		part := &column{field: f, repetition: c.repetition}
		if c.field.Type.Kind != schema.Struct {
			part.repetition++
		}
		c.parts = append(c.parts, part)
		w.addParts(part)
	}
}

// Write adds a row that b has checked, or that was read from a file. b is bound to the file's columns.
func (w *Writer) Write(b *schema.Binding, row []schema.Value) error {
	for i, c := range w.root.parts {
		w.add(c, &b.Parts[i], b.Parts[i].In(row), 0, 0)
	}
	w.rows++

	isSampling := w.file == nil && len(w.arena)+valueBytes*w.batched < w.bufferBytes/4
	isFull := w.batched >= max(batchValues, batchRows*len(w.leaves)) || len(w.arena) >= batchBytes
	if isFull && !isSampling {
		return w.endBatch()
	}
	return nil
}

func (w *Writer) add(c *column, b *schema.Binding, v *schema.Value, repetition, definition int) {
	if v.IsNull() {
		w.addNulls(c, repetition, definition)
		return
	}
	if !c.field.Required {
		definition++
	}

	switch items := v.Items(); {
	case c.parts == nil:
		c.batch = append(c.batch, w.primitive(c, v).Level(repetition, definition, c.index))
		c.values++
		w.batched++
	case c.field.Type.Kind == schema.Struct:
		for i, part := range c.parts {
			w.add(part, &b.Parts[i], b.Parts[i].In(items), repetition, definition)
		}
	case len(items) == 0:
		w.addNulls(c, repetition, definition)
	default:
		for ; len(items) > 0; items = items[len(c.parts):] {
			for i, part := range c.parts {
				w.add(part, &b.Parts[i], &items[i], repetition, definition+1)
			}
			repetition = c.repetition + 1
		}
	}
}

func (w *Writer) addNulls(c *column, repetition, definition int) {
	for _, part := range c.parts {
		w.addNulls(part, repetition, definition)
	}
	if !c.field.Type.Kind.IsNested() {
		c.batch = append(c.batch, parquet.Value{}.Level(repetition, definition, c.index))
		c.values++
		c.nulls++
		w.batched++
	}
}

func (w *Writer) primitive(c *column, v *schema.Value) parquet.Value {
	switch t := &c.field.Type; t.Kind {
	case schema.Boolean:
		return parquet.BooleanValue(v.Bool())
	case schema.Int, schema.Date:
		c.low, c.high = min(c.low, v.Int()), max(c.high, v.Int())
		return parquet.Int32Value(int32(v.Int()))
	case schema.Long, schema.Time, schema.Timestamp, schema.TimestampTZ:
		c.low, c.high = min(c.low, v.Int()), max(c.high, v.Int())
		return parquet.Int64Value(v.Int())
	case schema.Float:
		return parquet.FloatValue(float32(v.Float()))
	case schema.Double:
		return parquet.DoubleValue(v.Float())
	case schema.Decimal:
		return w.decimal(t.Precision, v)
	case schema.UUID, schema.Fixed:
		return parquet.FixedLenByteArrayValue(w.keep(v.Bytes()))
	}
	return parquet.ByteArrayValue(w.keep(v.Bytes()))
}

func (w *Writer) decimal(precision int, v *schema.Value) parquet.Value {
	n, _ := v.Unscaled() // The row was checked.
	switch {
	case precision <= int32Digits:
		return parquet.Int32Value(int32(binary.BigEndian.Uint32(n[12:])))
	case precision <= int64Digits:
		return parquet.Int64Value(int64(binary.BigEndian.Uint64(n[8:])))
	}
	return parquet.FixedLenByteArrayValue(w.keep(n[len(n)-schema.DecimalBytes(precision):]))
}

func (w *Writer) keep(b []byte) []byte {
	w.arena = append(w.arena, b...)
	return w.arena[len(w.arena)-len(b):]
}

func (w *Writer) endBatch() error {
	isSample := w.file == nil
	if isSample {
		w.begin()
	}
	if w.batched == 0 {
		return nil
	}

	for i, to := range w.file.ColumnWriters() {
		c := w.leaves[i]
		if err := writeValues(to, c.batch); err != nil {
			return fmt.Errorf("write column %q: %w", c.field.Name, err)
		}
		c.batch = c.batch[:0]
		if isSample {
			c.batch, w.arena = nil, nil // Later batches are much smaller.
		}
	}
	w.arena, w.batched = w.arena[:0], 0
	w.size = w.file.Size()
	return nil
}

// writeValues passes whole rows in portions, because the library ends a page only between calls.
func writeValues(to *parquet.ColumnWriter, values []parquet.Value) error {
	const portion = 256
	for len(values) > 0 {
		n := min(portion, len(values))
		for n < len(values) && values[n].RepetitionLevel() > 0 {
			n++
		}
		if _, err := to.WriteRowValues(values[:n]); err != nil {
			return err
		}
		values = values[n:]
	}
	return nil
}

// Rows counts the rows so far.
func (w *Writer) Rows() int64 { return w.rows }

// Size is about that of the file so far.
func (w *Writer) Size() int64 { return w.size + int64(len(w.arena)+8*w.batched) }

// Buffered is about the memory that EndRowGroup would free.
func (w *Writer) Buffered() int {
	if len(w.dictionaries) > 0 {
		return 2 * int(w.Size()-w.flushed) // The library's size lacks the hash tables, which have a copy of each value.
	}
	return int(w.Size() - w.flushed)
}

// EndRowGroup writes out the rows that are in memory.
func (w *Writer) EndRowGroup() error {
	if err := w.endBatch(); err != nil {
		return err
	}

	err := w.file.Flush()
	w.size = w.file.Size()
	w.flushed = w.size
	return err
}

// maxCounted is the number of columns that have counts in a manifest, which would otherwise grow with wide tables.
const maxCounted = 100

// Close ends the file. The result lacks its path, size and partition.
func (w *Writer) Close() (manifest.DataFile, error) {
	if err := w.endBatch(); err != nil {
		return manifest.DataFile{}, err
	}
	if err := w.file.Close(); err != nil {
		return manifest.DataFile{}, err
	}

	f := manifest.DataFile{Format: manifest.Parquet, Rows: w.rows}
	for _, group := range w.file.File().Metadata().RowGroups {
		first := &group.Columns[0].MetaData
		f.SplitOffsets = append(f.SplitOffsets, cmp.Or(first.DictionaryPageOffset, first.DataPageOffset))
	}
	for _, c := range w.leaves {
		if c.repetition == 0 && (len(f.ValueCounts) < maxCounted || c.isTimestamp()) {
			c.describe(&f)
		}
	}
	return f, nil
}

func (c *column) isTimestamp() bool {
	return c.field.Type.Kind == schema.Timestamp || c.field.Type.Kind == schema.TimestampTZ
}

// describe adds a column's statistics. A wrong bound hides rows, so only integers, dates and times have bounds.
func (c *column) describe(f *manifest.DataFile) {
	id := int32(c.field.ID)
	f.ValueCounts = append(f.ValueCounts, manifest.Count{ID: id, N: c.values})
	f.NullCounts = append(f.NullCounts, manifest.Count{ID: id, N: c.nulls})
	if c.low > c.high {
		return
	}

	length := 8
	if kind := c.field.Type.Kind; kind == schema.Int || kind == schema.Date {
		length = 4
	}
	f.LowerBounds = append(f.LowerBounds, manifest.Bound{ID: id, Value: binary.LittleEndian.AppendUint64(nil, uint64(c.low))[:length]})
	f.UpperBounds = append(f.UpperBounds, manifest.Bound{ID: id, Value: binary.LittleEndian.AppendUint64(nil, uint64(c.high))[:length]})
}
