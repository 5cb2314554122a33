// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
	"gregor/internal/base/textfile"
)

const maxLines = 10_000

// line is a record in JSON Lines; see docs/guide/console-records.md.
type line struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition"`
	Offset    int64  `json:"offset"`
	Timestamp int64  `json:"timestamp"`
	pair
	KeyDecoded   json.RawMessage `json:"keyDecoded,omitempty"`
	ValueDecoded json.RawMessage `json:"valueDecoded,omitempty"`
	Headers      []pair          `json:"headers,omitempty"`
	Masked       bool            `json:"masked,omitempty"`
}

type pair struct {
	Key         json.RawMessage `json:"key,omitempty"`
	KeyBase64   []byte          `json:"keyBase64,omitempty"`
	Value       json.RawMessage `json:"value,omitempty"`
	ValueBase64 []byte          `json:"valueBase64,omitempty"`
}

func newPair(key, value []byte) (p pair) {
	exact := func(b []byte) (text json.RawMessage, binary []byte) {
		switch {
		case b == nil:
			return marshal(nil), nil
		case isText(b):
			return marshal(string(b)), nil
		}
		return nil, b
	}
	p.Key, p.KeyBase64 = exact(key)
	p.Value, p.ValueBase64 = exact(value)
	return p
}

func (d *Decoder) line(r *kgo.Record) line {
	l := line{Topic: r.Topic, Partition: &r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Masked: d.Mask != nil}
	for _, h := range r.Headers {
		l.Headers = append(l.Headers, newPair([]byte(h.Key), d.Header(h).Bytes))
	}
	if l.Masked {
		l.pair = newPair(d.Key(r).Bytes, d.Value(r).Bytes)
		return l
	}
	l.pair = newPair(r.Key, r.Value)
	if key := d.decode(r, true); key.IsJSON {
		l.KeyDecoded = key.Bytes
	}
	if value := d.decode(r, false); value.IsJSON {
		l.ValueDecoded = value.Bytes
	}
	return l
}

// Lines reads a file of JSON Lines. Each line is a value, or else a record as an export has it, whose
// partition and timestamp are used only with keep.
func (e *Encoder) Lines(file []byte, valuesOnly, keep bool) (records []*kgo.Record, err error) {
	if file, err = textfile.Decode(file); err != nil {
		return nil, err
	}
	number := 0
	file = bytes.ReplaceAll(bytes.ReplaceAll(file, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	for text := range bytes.Lines(file) {
		number++
		text = bytes.TrimSpace(text)
		if len(text) == 0 {
			continue
		}
		r := &kgo.Record{Partition: AnyPartition}
		err = checkJSON(text)
		switch {
		case len(records) == maxLines:
			err = fmt.Errorf("a file may have %d records", maxLines)
		case err != nil:
		case valuesOnly:
			r.Value, err = e.Encode(Content{Auto, string(text)}, false)
		default:
			err = e.readLine(text, r, keep)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		records = append(records, r)
	}
	if len(records) == 0 {
		return nil, errors.New("the file has no records")
	}
	return records, nil
}

func (e *Encoder) readLine(text []byte, r *kgo.Record, keep bool) (err error) {
	var l line
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	switch err := d.Decode(&l); {
	case err != nil:
		return fmt.Errorf(`expected a record such as {"key":"a","value":"b"}: %w`, err)
	case l.Masked:
		return errors.New("the record is masked")
	case l.Value == nil && l.ValueBase64 == nil:
		return errors.New(`the record has no value; a tombstone needs "value":null`)
	}
	if keep && l.Partition != nil {
		r.Partition = *l.Partition
	}
	if keep && l.Timestamp > 0 {
		r.Timestamp = time.UnixMilli(l.Timestamp)
	}
	for _, h := range l.Headers {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(literal(h.Key, h.KeyBase64)), Value: literal(h.Value, h.ValueBase64)})
	}
	if r.Key, err = e.field(l.Key, l.KeyBase64, true); err != nil {
		return err
	}
	r.Value, err = e.field(l.Value, l.ValueBase64, false)
	return err
}

// field applies the topic's schema to JSON other than a string or null.
func (e *Encoder) field(text, binary []byte, isKey bool) ([]byte, error) {
	if len(text) > 0 && text[0] != '"' && text[0] != 'n' {
		return e.Encode(Content{Auto, string(text)}, isKey)
	}
	return literal(text, binary), nil
}

func literal(text, binary []byte) []byte {
	switch {
	case len(text) == 0 || text[0] == 'n':
		return binary
	case text[0] == '"':
		return jsontext.Unquote(text)
	}
	return text
}
