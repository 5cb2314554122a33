// SPDX-License-Identifier: Apache-2.0

package format

import (
	"cmp"
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"gregor/connect"
)

// maxBatchedValues keeps rows with long lists out of a batch, which would hold the memory of 64 such rows.
const maxBatchedValues = 16 << 10

// ParquetOptions configures the Parquet format.
type ParquetOptions struct {
	Codec         string // none, snappy, gzip, brotli, lz4 or zstd
	RowGroupBytes int
	TimeType      bool // Connect's Time gets the type TIME, for which Spark refuses the whole file, and is not a plain integer
}

// Parquet returns the Parquet format.
func Parquet(o ParquetOptions) Format {
	codecs := map[string]compress.Codec{
		"snappy": &parquet.Snappy, "gzip": &parquet.Gzip, "brotli": &parquet.Brotli, "lz4": &parquet.Lz4Raw, "zstd": &parquet.Zstd,
	}
	infixes := map[string]string{"snappy": ".snappy", "gzip": ".gz", "brotli": ".br", "lz4": ".lz4", "zstd": ".zstd"}
	return &tableFormat{container: parquetFile{o, cmp.Or[compress.Codec](codecs[o.Codec], &parquet.Uncompressed), infixes[o.Codec]}}
}

type parquetFile struct {
	ParquetOptions
	codec compress.Codec
	infix string
}

func (p parquetFile) Extension() string         { return p.infix + ".parquet" }
func (parquetFile) fieldName(key string) string { return cmp.Or(key, "_") }

func (p parquetFile) prepare(s *connect.Schema) (func(any) error, error) {
	columns, err := newShredder(s, p.ParquetOptions)
	if err != nil || !columns.narrower {
		return nil, err
	}
	var row parquet.Row
	return func(v any) (err error) {
		row, err = columns.appendRow(row[:0], v)
		return err
	}, nil
}

//nolint:staticcheck // the generic writer needs a Go type, and the schema is known only at run time
func (p parquetFile) newWriter(w io.Writer, columns *shredder, hasNaN bool) *parquet.Writer {
	schema := parquet.NewSchema("record", columns.root.node)
	// Version 1 pages with plain strings are what every reader knows.
	options := []parquet.WriterOption{
		schema, parquet.Compression(p.codec), parquet.DataPageVersion(1), parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain),
		parquet.PageBufferSize(min(256<<10, max(1<<10, p.RowGroupBytes/8/len(columns.leaves)))),
		parquet.ColumnPageBuffers(parquet.NewChunkBufferPool(8 << 10)),
	}
	if columns.unsigned {
		options = append(options, parquet.KeyValueMetadata(declaredKey, "true"))
	}
	// Bounds leave NaN out, but for Spark and DuckDB it is the greatest number. They would skip rows that match.
	for _, path := range schema.Columns() {
		leaf, _ := schema.Lookup(path...)
		if kind := leaf.Node.Type().Kind(); hasNaN && (kind == parquet.Float || kind == parquet.Double) {
			options = append(options, parquet.SkipPageBounds(path...), parquet.SkipPageStatistics(path...))
		}
	}
	return parquet.NewWriter(w, options...)
}

func (p parquetFile) write(w io.Writer, s *connect.Schema, hasNaN bool, rows rows) error {
	columns, err := newShredder(s, p.ParquetOptions)
	if err != nil {
		return err
	}
	writer := p.newWriter(w, columns, hasNaN)
	batch := make([]parquet.Row, 64)
	count := 0
	buffered := 0
	err = rows(func(v any, size int) (err error) {
		if batch[count], err = columns.appendRow(batch[count][:0], v); err != nil {
			return err
		}
		isLong := len(batch[count]) > maxBatchedValues
		count, buffered = count+1, buffered+size
		if count == len(batch) || buffered >= p.RowGroupBytes || isLong {
			_, err = writer.WriteRows(batch[:count])
			count = 0
		}
		if isLong {
			clear(batch)
		}
		if err == nil && buffered >= p.RowGroupBytes {
			buffered = 0
			err = writer.Flush()
		}
		return err
	})
	if err != nil {
		return err
	}
	if _, err := writer.WriteRows(batch[:count]); err != nil {
		return err
	}
	return writer.Close()
}
