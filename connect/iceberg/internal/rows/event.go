// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"errors"
	"fmt"

	"gregor/connect"
	"gregor/internal/service/connect/convert"
)

// Envelope says which values are change events in Debezium's form.
type Envelope string

// The values of EnvelopeSetting.
const (
	// DetectEnvelope takes values that have the fields of an event as events, if rows are upserted.
	DetectEnvelope   Envelope = "auto"
	NoEnvelope       Envelope = "none"
	DebeziumEnvelope Envelope = "debezium"
)

// event is what a value asks for. Only a Write has a row, which is null for a tombstone that is appended.
type event struct {
	op                 Op
	row                connect.Data
	isEvent, isUntyped bool
}

// eventFields has the positions of fields in a schema. They are -1 if it is no event's.
type eventFields struct{ op, after int }

func (m *Mapper) eventOf(value connect.Data) (event, error) {
	o := &m.options
	if value.Value == nil && o.Upsert {
		return event{op: Delete}, nil
	}
	if value.Value == nil || o.Envelope == NoEnvelope || (o.Envelope == DetectEnvelope && !o.Upsert) {
		return event{op: Write, row: value}, nil
	}

	code, after, isEvent := m.unwrap(value.Value)
	e := event{isEvent: isEvent, isUntyped: isEvent && after.Schema == nil}
	switch {
	case !isEvent && o.Envelope == DebeziumEnvelope:
		return e, errors.New("the value is not a change event with op, source and after; check value.converter, or set " + EnvelopeSetting + "=auto")
	case !isEvent:
		e.op, e.row = Write, value
	case code != "c" && code != "r" && !o.Upsert:
		return e, fmt.Errorf("the change event has the operation %.20q, and only inserts can be appended; set mode=upsert, or %s=none to "+
			"store the events themselves", code, EnvelopeSetting)
	case code == "d":
		e.op = Delete
	case code == "t":
		e.op = Truncate
	case code != "c" && code != "r" && code != "u":
		return e, fmt.Errorf("the change event has the unknown operation %.20q; skip such events with errors.tolerance=all", code)
	case after.Value == nil:
		return e, errors.New("the change event has no row in its field after; make the source send whole rows")
	default:
		e.op, e.row = Write, after
	}
	return e, nil
}

func (m *Mapper) unwrap(value any) (code string, after connect.Data, isEvent bool) {
	switch v := value.(type) {
	case connect.Struct:
		at := m.eventFieldsOf(v.Schema)
		if at.op < 0 {
			return "", after, false
		}
		code, _ = v.Values[at.op].(string)
		return code, connect.Data{Schema: v.Schema.Fields[at.after].Schema, Value: v.Values[at.after]}, true

	case map[string]any:
		code, hasCode := v["op"].(string)
		_, hasSource := v["source"].(map[string]any)
		_, hasBefore := v["before"]
		row, hasAfter := v["after"]
		return code, connect.Data{Value: row}, hasCode && hasSource && (hasBefore || hasAfter || code == "t")
	}
	return "", after, false
}

func (m *Mapper) eventFieldsOf(s *connect.Schema) eventFields {
	at, known := m.envelopes[s]
	if known {
		return at
	}

	at = eventFields{s.Index("op"), s.Index("after")}
	source := s.Index("source")
	if at.op < 0 || at.after < 0 || source < 0 || s.Fields[source].Schema.Kind != connect.KindStruct {
		at = eventFields{-1, -1}
	}
	m.envelopes[s] = at
	return at
}

// rowOf returns the data of a record's row, or nil if the record is bad.
func (m *Mapper) rowOf(r *connect.Record) any {
	e, _ := m.eventOf(r.Value)
	if m.dropped[e.row.Schema] {
		return convert.ExactWithoutSchema(e.row)
	}
	return e.row.Value
}
