// SPDX-License-Identifier: Apache-2.0

package format

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
)

// container is a file format with a schema.
type container interface {
	Extension() string
	// prepare refuses a schema that the format cannot hold. check, if not nil, refuses values.
	prepare(s *connect.Schema) (check func(any) error, _ error)
	fieldName(key string) string
	keepsCase() bool
	write(w io.Writer, s *connect.Schema, hasNaN bool, rows rows) error
}

// rows calls f with each value and its approximate size.
type rows func(f func(value any, size int) error) error

const maxCachedTables = 256

// tableFormat spools values as lines of JSON.
type tableFormat struct {
	container
	declared []*table
	inferred map[string]*table // by topic, so that successive files agree
}

// table is the Encoder of the values with one schema, or of those without.
type table struct {
	container container
	schema    *connect.Schema
	check     func(any) error
	reread    bool // a value that cannot be read from the spool would fail its whole file
	hasNaN    bool // a value so far may have had one
	shape     *shape
	columns   int // of shape
}

var losslessJSON = jsondata.Format{KeepNull: true}

func (f *tableFormat) Spool(dst []byte, topic string, value connect.Data) ([]byte, Encoder, error) {
	if s, ok := value.Value.(connect.Struct); ok && value.Schema == nil {
		value.Schema = s.Schema
	}
	if value.Schema == nil {
		return f.spoolSchemaless(dst, topic, value.Value)
	}
	start := len(dst)
	t, err := f.tableOf(value.Schema)
	if err == nil {
		dst, err = losslessJSON.Append(dst, value.Schema, value.Value)
	}
	if err == nil && t.reread {
		_, err = losslessJSON.Decode(string(dst[start:]), value.Schema)
	}
	if err == nil && t.check != nil {
		err = t.check(value.Value)
	}
	if err == nil {
		t.noteNaN(dst[start:])
	}
	return append(dst, '\n'), t, err
}

func (t *table) noteNaN(spooled []byte) {
	t.hasNaN = t.hasNaN || bytes.Contains(spooled, []byte("NaN"))
}

func (f *tableFormat) tableOf(s *connect.Schema) (*table, error) {
	for _, t := range f.declared {
		if t.schema == s || t.schema.Equal(s) {
			t.schema = s
			return t, nil
		}
	}
	check, err := f.prepare(s)
	if err != nil {
		return nil, err
	}
	t := &table{container: f.container, schema: s, check: check, reread: !values.Finite(s) || hasLimitedRange(s)}
	f.declared = slices.Insert(f.declared[:min(len(f.declared), maxCachedTables)], 0, t)
	return t, nil
}

// hasLimitedRange reports whether the schema has types whose range is checked only on reading.
func hasLimitedRange(s *connect.Schema) bool {
	return s != nil && (s.Name == connect.TimeName || s.Name == connect.DecimalName || hasLimitedRange(s.Key) || hasLimitedRange(s.Elem) ||
		slices.ContainsFunc(s.Fields, func(f connect.Field) bool { return hasLimitedRange(f.Schema) }))
}

func (f *tableFormat) spoolSchemaless(dst []byte, topic string, value any) ([]byte, Encoder, error) {
	if _, ok := value.(map[string]any); !ok {
		value = map[string]any{valueColumn: value}
	}
	dst, err := AppendJSON(dst, connect.Data{Value: value})
	if err != nil {
		return nil, nil, err
	}
	if len(dst) > 4*maxColumns && new(shape).widen(value, 0) > maxColumns {
		return nil, nil, fmt.Errorf("a value without a schema may have at most %d different fields", maxColumns)
	}
	t := f.inferred[topic]
	if t == nil || t.columns > maxColumns {
		if f.inferred == nil || len(f.inferred) > 16*maxCachedTables {
			f.inferred = map[string]*table{}
		}
		t = &table{container: f.container, shape: new(shape)}
		f.inferred[topic] = t
	}
	t.columns += t.shape.widen(value, 0)
	t.noteNaN(dst)
	return append(dst, '\n'), t, nil
}

func (t *table) Encode(ctx context.Context, w io.Writer, spool io.Reader) error {
	schema := t.schema
	if schema == nil {
		schema = t.shape.rootSchema(t.container)
	}
	lines := bufio.NewReaderSize(spool, 64<<10)
	return t.container.write(w, schema, t.hasNaN, func(f func(any, int) error) error {
		for ctx.Err() == nil {
			line, err := lines.ReadString('\n')
			if errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			value, err := losslessJSON.Decode(line, t.schema)
			if err != nil {
				return fmt.Errorf("read the spool file: %w", err)
			}
			if t.shape != nil {
				value = t.shape.convert(value)
			}
			if err := f(value, len(line)+4*t.columns); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}
