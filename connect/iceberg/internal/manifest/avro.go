// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// parsed has the *avro.Schema of each text that was written. There is one for lists, and one for each partition field.
var parsed sync.Map

func encode[T any](schemaText string, values []T, header map[string][]byte) ([]byte, error) {
	s, ok := parsed.Load(schemaText)
	if !ok {
		fresh, err := avro.Parse(schemaText)
		if err != nil {
			return nil, err
		}
		s, _ = parsed.LoadOrStore(schemaText, fresh)
	}

	// PyIceberg refuses a file that names no codec.
	var b bytes.Buffer
	codec := reusingDeflate{ocf.DeflateCodec(flate.BestSpeed)}
	w, err := ocf.NewWriter(&b, s.(*avro.Schema), ocf.WithSchema(schemaText), ocf.WithMetadata(header), ocf.WithCodec(codec))
	if err != nil {
		return nil, err
	}

	for i := range values {
		if err := w.Encode(&values[i]); err != nil {
			return nil, err
		}
	}
	err = w.Close()
	return b.Bytes(), err
}

// reusingDeflate shares compressors between files. Making one costs more than the rest of a small commit.
type reusingDeflate struct{ ocf.Codec }

var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // The level is valid.
	return w
}}

func (reusingDeflate) Compress(src []byte) ([]byte, error) {
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)

	var b bytes.Buffer
	w.Reset(&b)
	if _, err := w.Write(src); err != nil {
		return nil, err
	}
	err := w.Close()
	return b.Bytes(), err
}

// record is a decoded Avro record of any writer's schema. Its accessors note the first field that is missing or has
// another type in err.
type record struct {
	fields map[string]any
	err    *error
}

func decode[T any](b []byte, read func(record) T) ([]T, error) {
	r, err := ocf.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()

	var values []T
	for {
		var fields map[string]any
		err := r.Decode(&fields)
		if errors.Is(err, io.EOF) {
			return values, nil
		}
		if err == nil {
			values = append(values, read(record{fields, &err}))
		}
		if err != nil {
			return nil, err
		}
	}
}

func (r record) refuse(name string) {
	if *r.err == nil {
		*r.err = fmt.Errorf("the field %s is missing or has another type", name)
	}
}

func field[T any](r record, name string) T {
	v, ok := r.fields[name].(T)
	if !ok {
		r.refuse(name)
	}
	return v
}

func (r record) has(name string) bool      { return r.fields[name] != nil }
func (r record) text(name string) string   { return field[string](r, name) }
func (r record) record(name string) record { return record{field[map[string]any](r, name), r.err} }
func (r record) number(name string) int64  { return r.asNumber(name, r.fields[name]) }

func (r record) asNumber(name string, v any) int64 {
	switch n := v.(type) {
	case int32:
		return int64(n)
	case int64:
		return n
	case time.Time:
		return n.Unix() / (24 * 60 * 60) // The library decodes a date to its midnight.
	}
	r.refuse(name)
	return 0
}

func (r record) numberOr(name string, fallback int64) int64 {
	if !r.has(name) {
		return fallback
	}
	return r.number(name)
}

// bytes returns nil only for null.
func (r record) bytes(name string) []byte {
	if !r.has(name) {
		return nil
	}
	return append([]byte{}, field[[]byte](r, name)...)
}

func (r record) array(name string) []any {
	if !r.has(name) {
		return nil
	}
	return field[[]any](r, name)
}

func numbers[T int32 | int64](r record, name string) (values []T) {
	for _, v := range r.array(name) {
		values = append(values, T(r.asNumber(name, v)))
	}
	return values
}

func records[T any](r record, name string, read func(record) T) (values []T) {
	for _, v := range r.array(name) {
		fields, _ := v.(map[string]any) // Without fields, read notes the error.
		values = append(values, read(record{fields, r.err}))
	}
	return values
}
