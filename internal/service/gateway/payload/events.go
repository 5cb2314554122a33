// SPDX-License-Identifier: Apache-2.0

// Package payload reads what the collector is sent: events in JSON, OTLP, and Prometheus remote write. It
// has no side effects, and its memory is bounded whatever the input is.
package payload

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"gregor/internal/base/jsontext"
)

// MaxDepth is how deep the objects and arrays of an event may be nested.
const MaxDepth = 32

// Member is a member of an event. Its fields point into the body, unless the name has escapes.
type Member struct {
	Name  []byte // without quotes and escapes
	Value []byte // JSON
	Text  []byte // name, colon and value, as they were sent
}

// Events calls visit for each event of a body, which has objects or arrays of objects, one after another.
// The slice is reused. An error names the event by its number.
//
// It does in one pass without allocations what takes encoding/json three.
func Events(body []byte, visit func([]Member) error) error {
	if !utf8.Valid(body) {
		return errors.New("the body is not valid UTF-8")
	}
	r := eventReader{Scanner: jsontext.Scanner[[]byte]{Text: body, MaxDepth: MaxDepth}, visit: visit, members: make([]Member, 0, 12)}
	for {
		if err := r.readEventOrArray(); err != nil {
			return fmt.Errorf("event %d: %w", r.visited+1, err)
		}
		if r.AtEnd() {
			return nil
		}
	}
}

type eventReader struct {
	jsontext.Scanner[[]byte]
	visit   func([]Member) error
	members []Member
	visited int
}

func (r *eventReader) readEventOrArray() error {
	if r.Peek() == '[' {
		return r.Array(r.readEvent)
	}
	return r.readEvent()
}

func (r *eventReader) readEvent() error {
	if r.Peek() != '{' {
		return errors.New("expected a JSON object")
	}
	// The depth of an event does not include an array around it.
	outerDepth := r.Depth
	r.Depth = 0
	r.members = r.members[:0]
	if err := r.Members(r.readMember); err != nil {
		return err
	}
	r.Depth = outerDepth
	if err := r.visit(r.members); err != nil {
		return err
	}
	r.visited++
	return nil
}

func (r *eventReader) readMember() error {
	r.Peek()
	start := r.Pos
	name, err := r.Name()
	if err != nil {
		return err
	}
	value, err := r.Raw()
	if err != nil {
		return err
	}
	r.members = append(r.members, Member{Name: name, Value: value, Text: r.Text[start:r.Pos]})
	return nil
}
