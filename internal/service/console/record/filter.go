// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/service/connect/expr"
)

const maxColumns = 4

// Filter decides which records match. It decodes only what the condition needs.
type Filter struct {
	*Decoder
	// Undecoded counts the keys and values that the condition needed and that were not in the expected format.
	Undecoded int

	key, binaryKey []byte
	condition      *expr.Expr                               // nil for words
	needed         struct{ key, value, headers *selection } // nil: not at all
	prefilter      *prefilter                               // may be nil
	columns        []expr.Path
	words          []word
	hexWord        bool        // one of the words could be in a hex dump
	text           []byte      // reused
	current        expr.Record // reused
}

// NewFilter takes a whole key as it is displayed, and an expression or words. Either may be empty.
func NewFilter(d *Decoder, key, text string) (*Filter, error) {
	e, err := expr.CompileFilter(text)
	if err != nil {
		return nil, err
	}
	f := &Filter{Decoder: d, key: []byte(key)}
	if decoded, err := hex.DecodeString(key); err == nil {
		f.binaryKey = decoded
	}
	for _, w := range e.Words() {
		f.words = append(f.words, newWord(w))
		f.hexWord = f.hexWord || strings.Trim(w, "0123456789abcdef") == ""
	}
	var variables selection
	for _, p := range e.Paths() {
		f.condition = e
		variables.add(append([]any{p.Variable}, p.Steps...))
		if len(p.Steps) > 0 && len(f.columns) < maxColumns {
			f.columns = append(f.columns, p)
		}
	}
	f.needed.key, f.needed.value, f.needed.headers = variables.field([]byte("key")), variables.field([]byte("value")), variables.field([]byte("headers"))
	f.prefilter = newPrefilter(e, f.needed.value)
	return f, nil
}

// Match tells whether a record, after masking, has the key and meets the condition.
func (f *Filter) Match(r *kgo.Record) bool {
	switch {
	case len(f.key) > 0 && !f.hasKey(r):
		return false
	case f.condition != nil:
		value := f.readAllButValue(r)
		return !f.prefilter.rulesOut(value.Bytes, &f.current) && f.condition.Match(f.withValue(value))
	}
	return len(f.words) == 0 || f.hasWords(r)
}

// part is Key or Value without the cost of detect, where that is possible.
func (f *Filter) part(r *kgo.Record, isKey bool) Data {
	switch {
	case f.Mask != nil && isKey:
		return f.Key(r)
	case f.Mask != nil:
		return f.Value(r)
	}
	d := f.decode(r, isKey)
	if d.Problem != nil {
		f.Undecoded++
	}
	return d
}

func (f *Filter) hasKey(r *kgo.Record) bool {
	d := f.part(r, true)
	if len(d.Bytes) > 0 && (d.Bytes[0] == '"' || bytes.Equal(d.Bytes, f.binaryKey) || bytes.Contains(d.Bytes, f.key)) {
		shown := d.detect()
		return bytes.Equal(d.Bytes, f.key) || bytes.Equal(shown.Bytes, f.key) || shown.Format == Hex && bytes.Equal(d.Bytes, f.binaryKey) ||
			shown.IsJSON && shown.Bytes[0] == '"' && bytes.Equal(unquote(shown.Bytes), f.key)
	}
	return false
}

func (f *Filter) hasWords(r *kgo.Record) bool {
	f.text = f.appendSearchable(f.appendSearchable(f.text[:0], f.part(r, true)), f.part(r, false))
	for _, h := range r.Headers {
		f.text = f.appendSearchable(appendLower(f.text, []byte(h.Key)), f.Header(h))
	}
	return !slices.ContainsFunc(f.words, func(w word) bool { return !w.occursIn(f.text) })
}

// appendSearchable adds the data as it is, and also its hex digits or its JSON strings without escapes.
func (f *Filter) appendSearchable(out []byte, d Data) []byte {
	out = appendLower(out, d.Bytes)
	if f.hexWord && (d.Format == Hex || !isText(d.Bytes)) {
		return append(hex.AppendEncode(out, d.Bytes), 0)
	}
	if bytes.IndexByte(d.Bytes, '\\') < 0 || !d.detect().IsJSON {
		return out
	}
	for rest := d.Bytes; ; {
		start := bytes.IndexByte(rest, '"')
		if start < 0 {
			return out
		}
		end := start + valueLength(rest[start:])
		out, rest = appendLower(out, unquote(rest[start:end])), rest[end:]
	}
}

// readAllButValue sets the current variables, and returns the value if the condition needs it.
func (f *Filter) readAllButValue(r *kgo.Record) (value Data) {
	v := &f.current
	v.Topic, v.Partition, v.Offset, v.Time = r.Topic, r.Partition, r.Offset, r.Timestamp
	if f.needed.key != nil {
		v.Key = f.needed.key.of(f.part(r, true))
	}
	if f.needed.value != nil {
		value = f.part(r, false)
	}
	if headers := f.needed.headers; headers != nil {
		v.Headers = headers.emptyObject()
		for _, h := range r.Headers {
			if headers.whole || headers.field([]byte(h.Key)) != nil {
				v.Headers[h.Key] = (&selection{whole: true}).of(f.Header(h))
			}
		}
	}
	return value
}

// withValue completes the current variables.
func (f *Filter) withValue(value Data) *expr.Record {
	if f.needed.value != nil {
		f.current.Value = f.needed.value.of(value)
	}
	return &f.current
}

// Columns returns the fields that the condition names.
func (f *Filter) Columns() (names []string) {
	for _, p := range f.columns {
		names = append(names, p.String())
	}
	return names
}

func (f *Filter) cells(r *kgo.Record) []string {
	cells, variables := make([]string, len(f.columns)), f.withValue(f.readAllButValue(r))
	for i, p := range f.columns {
		switch v := p.Get(variables).(type) {
		case nil:
		case string:
			cells[i] = v
		default:
			cells[i] = string(marshal(v))
		}
	}
	return cells
}
