// SPDX-License-Identifier: Apache-2.0

package format

import (
	"cmp"
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"gregor/connect"
)

// Parquet returns the Parquet format. The codec is none, snappy, gzip, brotli, lz4 or zstd.
func Parquet(codec string, rowGroupBytes int) Format {
	codecs := map[string]compress.Codec{
		"snappy": &parquet.Snappy, "gzip": &parquet.Gzip, "brotli": &parquet.Brotli, "lz4": &parquet.Lz4Raw, "zstd": &parquet.Zstd,
	}
	infixes := map[string]string{"snappy": ".snappy", "gzip": ".gz", "brotli": ".br", "lz4": ".lz4", "zstd": ".zstd"}
	return &tableFormat{container: parquetFile{cmp.Or[compress.Codec](codecs[codec], &parquet.Uncompressed), infixes[codec], rowGroupBytes}}
}

type parquetFile struct {
	codec         compress.Codec
	infix         string
	rowGroupBytes int
}

func (p parquetFile) Extension() string         { return p.infix + ".parquet" }
func (parquetFile) fieldName(key string) string { return cmp.Or(key, "_") }

func (parquetFile) prepare(s *connect.Schema) (func(any) error, error) {
	columns, err := newShredder(s)
	if err != nil || !columns.narrower {
		return nil, err
	}
	var row parquet.Row
	return func(v any) (err error) {
		row, err = columns.appendRow(row[:0], v)
		return err
	}, nil
}

func (p parquetFile) write(w io.Writer, s *connect.Schema, rows rows) error {
	columns, err := newShredder(s)
	if err != nil {
		return err
	}
	// Version 1 pages with plain strings are what every reader knows.
	writer := parquet.NewWriter(w, parquet.NewSchema("record", columns.root.node), parquet.Compression(p.codec),
		parquet.DataPageVersion(1), parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain),
		parquet.PageBufferSize(min(256<<10, max(1<<10, p.rowGroupBytes/8/len(columns.leaves)))),
		parquet.ColumnPageBuffers(parquet.NewChunkBufferPool(8<<10)))
	batch := make([]parquet.Row, 64)
	count := 0
	buffered := 0
	err = rows(func(v any, size int) (err error) {
		if batch[count], err = columns.appendRow(batch[count][:0], v); err != nil {
			return err
		}
		count, buffered = count+1, buffered+size
		if count == len(batch) || buffered >= p.rowGroupBytes {
			_, err = writer.WriteRows(batch[:count])
			count = 0
		}
		if err == nil && buffered >= p.rowGroupBytes {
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
