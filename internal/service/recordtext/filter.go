// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/connect/expr"
)

const maxColumns = 4

// Period has the timestamps from Since on and before Until, in milliseconds. Producers choose the timestamps, so a reader cannot stop
// at the first record after a period: any later offset may have an earlier time.
type Period struct{ Since, Until int64 }

func (p *Period) covers(r *kgo.Record) bool {
	return p == nil || (r.Timestamp.UnixMilli() >= p.Since && r.Timestamp.UnixMilli() < p.Until)
}

// Filter decides which records match. It decodes only what the condition needs.
type Filter struct {
	*Decoder
	// Period is nil if records of any time can match.
	Period *Period
	// OnHeaderPair, if it is set, gets the records that have the words only if a header is read as name=value.
	// Those records then do not match.
	OnHeaderPair func(*kgo.Record)

	key, binaryKey []byte
	literalIn      []string                                 // topics; see TakeKeyLiterally
	condition      *expr.Expr                               // nil for words
	needed         struct{ key, value, headers *selection } // nil: not at all
	prefilter      *prefilter                               // may be nil
	columns        []expr.Path
	words          []word
	hexWord        bool        // one of the words could be in a hex dump
	pairWord       bool        // one of the words could be a header as name=value
	text           []byte      // reused
	current        expr.Record // reused
	unreadable     bool        // see Unreadable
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
		f.pairWord = f.pairWord || strings.Contains(w, "=")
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
	f.needed.key = variables.field([]byte("key"))
	f.needed.value = variables.field([]byte("value"))
	f.needed.headers = variables.field([]byte("headers"))
	f.prefilter = newPrefilter(e, f.needed.value)
	return f, nil
}

// Match tells whether a record, after masking, is in the period, has the key and meets the condition.
func (f *Filter) Match(r *kgo.Record) bool {
	f.unreadable = false
	if !f.Period.covers(r) || (len(f.key) > 0 && !f.hasKey(r)) {
		return false
	}
	if f.condition == nil {
		return len(f.words) == 0 || f.hasWords(r)
	}
	value := f.readAllButValue(r)
	isRuledOut := looksLikeObject(value.Bytes) && f.prefilter.rulesOut(value.Bytes, &f.current)
	return !isRuledOut && f.condition.Match(f.withValue(value))
}

// Unreadable tells whether the last Match could not read a part of the record that it needed, so that its result may be wrong: the
// part is not in the expected format, or the condition names fields and the part has none. It must be called right after Match.
func (f *Filter) Unreadable() bool { return f.unreadable }

// part is Key or Value without the cost of detect, where that is possible.
func (f *Filter) part(r *kgo.Record, isKey bool, as rendering) Data {
	if f.Mask != nil {
		d := f.masked(r, isKey, as)
		f.unreadable = f.unreadable || (d.Format == Masked && f.RegistryErr != nil)
		return d
	}
	d := f.render(r, isKey, as)
	// Keys that are large integers begin like the id of a schema.
	if d.Problem != nil && (!isKey || !registryclient.IsNotFound(d.Problem)) {
		f.unreadable = true
	}
	return d
}

// variable returns the value of a key or a value for the condition.
func (f *Filter) variable(needed *selection, d Data) any {
	v, isJSON := needed.of(d)
	if !isJSON && len(needed.fields) > 0 && len(d.Bytes) > 0 {
		f.unreadable = true
	}
	return v
}

// hasKey accepts the key as its bytes are, as it is shown, as hex digits, and as the content of a JSON string.
func (f *Filter) hasKey(r *kgo.Record) bool {
	d := f.part(r, true, bare)
	if d.Schema != nil && isContainer(f.key) && bytes.Equal(f.part(r, true, inPlace).Bytes, f.key) {
		return true
	}
	// This test spares most records the cost of detect.
	if len(d.Bytes) == 0 || (d.Bytes[0] != '"' && !bytes.Equal(d.Bytes, f.binaryKey) && !bytes.Contains(d.Bytes, f.key)) {
		return false
	}
	if d.Format == Auto && slices.Contains(f.literalIn, r.Topic) {
		d = d.textOrHex()
	}
	switch shown := d.detect(); {
	case bytes.Equal(d.Bytes, f.key), bytes.Equal(shown.Bytes, f.key):
		return true
	case shown.IsJSON:
		return bytes.Equal(jsontext.Unquote(shown.Bytes), f.key)
	default:
		return shown.Format == Hex && bytes.Equal(d.Bytes, f.binaryKey)
	}
}

func (f *Filter) hasWords(r *kgo.Record) bool {
	f.text = f.appendSearchable(f.text[:0], f.part(r, true, inPlace))
	f.text = f.appendSearchable(f.text, f.part(r, false, inPlace))
	for _, h := range r.Headers {
		f.text = appendLower(f.text, []byte(h.Key))
		f.text = f.appendSearchable(f.text, f.Header(h))
	}
	if found := f.textHasWords(); found || !f.pairWord || len(r.Headers) == 0 {
		return found
	}

	for _, h := range r.Headers {
		f.text = appendLower(f.text, []byte(h.Key))
		f.text[len(f.text)-1] = '=' // It replaces the zero that ends the name.
		f.text = appendLower(f.text, f.Header(h).Bytes)
	}
	found := f.textHasWords()
	if found && f.OnHeaderPair != nil {
		f.OnHeaderPair(r)
		return false
	}
	return found
}

func (f *Filter) textHasWords() bool {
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
	// Outside of the strings of valid JSON, each quote begins one.
	in := scanner{Text: d.Bytes}
	for {
		skipped := bytes.IndexByte(d.Bytes[in.Pos:], '"')
		if skipped < 0 {
			return out
		}
		in.Pos += skipped
		content, err := in.ReadString()
		if err != nil {
			return out
		}
		out = appendLower(out, content)
	}
}

// readAllButValue sets the current variables, and returns the value if the condition needs it.
func (f *Filter) readAllButValue(r *kgo.Record) (value Data) {
	v := &f.current
	v.Topic, v.Partition, v.Offset, v.Time = r.Topic, r.Partition, r.Offset, r.Timestamp
	if f.needed.key != nil {
		v.Key = f.variable(f.needed.key, f.part(r, true, f.needed.key.rendering()))
	}
	if f.needed.value != nil {
		value = f.part(r, false, f.needed.value.rendering())
	}
	if headers := f.needed.headers; headers != nil {
		v.Headers = headers.emptyObject()
		for _, h := range r.Headers {
			if headers.whole || headers.field([]byte(h.Key)) != nil {
				v.Headers[h.Key], _ = (&selection{whole: true}).of(f.Header(h))
			}
		}
	}
	return value
}

// withValue completes the current variables.
func (f *Filter) withValue(value Data) *expr.Record {
	if f.needed.value != nil {
		f.current.Value = f.variable(f.needed.value, value)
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

// Cells returns the values of the Columns in a record.
func (f *Filter) Cells(r *kgo.Record) []string {
	variables := f.withValue(f.readAllButValue(r))
	cells := make([]string, len(f.columns))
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
