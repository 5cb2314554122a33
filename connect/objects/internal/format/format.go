// SPDX-License-Identifier: Apache-2.0

// Package format encodes the files of the object sinks.
//
// Records are first appended to a spool file, in a form that needs no state in memory. The final file is made from the
// spool when it is complete, so only one Parquet row group is in memory however many files are open, and an inferred
// schema fits every record of the file.
package format

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"gregor/connect"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/convert/jsondata"
)

// Format is a kind of file. It is used by one goroutine.
type Format interface {
	Extension() string
	// Spool appends the value's spooled form. Values can share a file if their encoders are equal;
	// a nil Encoder means that the spool is the file. An error is the value's fault.
	Spool(dst []byte, topic string, value connect.Data) ([]byte, Encoder, error)
}

// Encoder makes the final file from a spool.
type Encoder interface {
	Encode(ctx context.Context, w io.Writer, spool io.Reader) error
}

// Lines is a format of values that are each followed by a separator.
type Lines struct {
	Append            func(dst []byte, value connect.Data) ([]byte, error)
	Separator, Suffix string
	Compression       string // gzip, zstd, or anything else for none
	Level             int    // of gzip
}

func (l *Lines) compressionSuffix() string {
	switch l.Compression {
	case "gzip":
		return ".gz"
	case "zstd":
		return ".zst"
	}
	return ""
}

// Extension implements Format.
func (l *Lines) Extension() string { return l.Suffix + l.compressionSuffix() }

// Spool implements Format.
func (l *Lines) Spool(dst []byte, _ string, value connect.Data) (_ []byte, e Encoder, _ error) {
	if l.compressionSuffix() != "" {
		e = l
	}
	dst, err := l.Append(dst, value)
	return append(dst, l.Separator...), e, err
}

// Encode compresses the spool.
func (l *Lines) Encode(_ context.Context, w io.Writer, spool io.Reader) (err error) {
	var compressor io.WriteCloser
	if l.Compression == "gzip" {
		compressor, err = gzip.NewWriterLevel(w, l.Level)
	} else {
		compressor, err = zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
	}
	if err != nil {
		return err
	}
	_, err = io.Copy(compressor, spool)
	return errors.Join(err, compressor.Close())
}

// AppendJSON is a value for Lines.Append.
func AppendJSON(dst []byte, value connect.Data) ([]byte, error) {
	return jsondata.Format{NumericDecimals: true, Unsigned: true}.Append(dst, value.Schema, value.Value)
}

// AppendText is a value for Lines.Append.
func AppendText(dst []byte, value connect.Data) ([]byte, error) {
	return convert.AppendExactText(dst, value), nil
}

// AppendBytes is a value for Lines.Append.
func AppendBytes(dst []byte, value connect.Data) ([]byte, error) {
	switch value.Value.(type) {
	case []byte, string:
		return AppendText(dst, value)
	}
	return nil, fmt.Errorf("ByteArrayFormat cannot write %s; use value.converter=ByteArrayConverter", connect.TypeName(value.Value))
}
