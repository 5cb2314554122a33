// SPDX-License-Identifier: Apache-2.0

package control

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/typo"
	"gregor/internal/config"
	"gregor/internal/testbroker"
)

// request is one line of the input.
type request struct {
	id      *int64 // It is nil if the line has none.
	command string
	timeout time.Duration // 0 stands for the session's default.
	action  action
	// packedBytes is the size of the packed records after the line. It is nil if the command uses JSON for its records.
	packedBytes *int64
	packed      []*kgo.Record
}

// action is a struct with the fields of one command. A field with the tag `required:""` must not be absent or empty.
type action interface {
	run(context.Context, call) (result, error)
}

// call is what a command works with.
type call struct {
	session *session
	request request
	*testbroker.Cluster
}

// result is a struct with the fields of a response.
type result interface{ isResult() }

// none is the result without fields. The other results embed it.
type none struct{}

func (none) isResult() {}

// header has the fields of all commands.
type header struct {
	ID          *int64  `json:"id" required:""`
	PackedBytes *int64  `json:"packed_bytes"`
	Command     string  `json:"command" required:""`
	TimeoutMs   *millis `json:"timeout_ms"`
}

// prototypes are never changed.
var prototypes = sync.OnceValue(commands)

// parseRequest sets the request's id and packedBytes, if it has them, even when it returns an error.
func parseRequest(line []byte) (request, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(line, &fields); err != nil || fields == nil {
		return request{}, testbroker.Invalidf("a line must be one JSON object, such as {\"id\":1,\"command\":\"start\"}")
	}
	var h header
	err := takeFields(fields, &h)
	req := request{id: h.ID, command: h.Command, timeout: h.TimeoutMs.or(0), packedBytes: h.PackedBytes}
	if err != nil {
		return req, testbroker.Invalidf("%v", err)
	}

	all := prototypes()
	if all[h.Command] == nil {
		return req, unknownName("command", h.Command, slices.Sorted(maps.Keys(all)))
	}
	req.action = reflect.New(reflect.TypeOf(all[h.Command]).Elem()).Interface().(action)
	if err := decodeFields(fields, req.action, "timeout_ms"); err != nil {
		return req, testbroker.Invalidf("%s: %v", h.Command, err)
	}
	return req, nil
}

// leadingID returns the id of a line that is too long to be decoded, if the id comes before the cut.
func leadingID(line []byte) *int64 {
	in := json.NewDecoder(bytes.NewReader(line))
	if _, err := in.Token(); err != nil {
		return nil
	}
	for {
		name, err := in.Token()
		var value json.RawMessage
		if err != nil || in.Decode(&value) != nil {
			return nil
		}
		var id int64
		if name == "id" && json.Unmarshal(value, &id) == nil {
			return &id
		}
	}
}

// decodeFields fills a struct. Unlike package json, it suggests a name for a misspelt field, and insists on the case of names.
// taken names the fields that the caller has removed.
func decodeFields(fields map[string]json.RawMessage, into any, taken ...string) error {
	known := taken
	for field := range reflect.TypeOf(into).Elem().Fields() {
		known = append(known, field.Tag.Get("json"))
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, name) {
			return unknownName("field", name, known)
		}
	}
	return takeFields(fields, into)
}

// takeFields moves the fields that a struct has from a JSON object into the struct.
func takeFields(fields map[string]json.RawMessage, into any) error {
	for field, value := range reflect.ValueOf(into).Elem().Fields() {
		name := field.Tag.Get("json")
		raw, isGiven := fields[name]
		delete(fields, name)
		if isGiven && string(raw) != "null" {
			decoded := reflect.New(field.Type)
			if err := json.Unmarshal(raw, decoded.Interface()); err != nil {
				return fmt.Errorf("the field %s %s", name, explain(err))
			}
			value.Set(decoded.Elem())
		}
		if _, isRequired := field.Tag.Lookup("required"); isRequired && value.IsZero() {
			return fmt.Errorf("the field %s is missing or empty", name)
		}
	}
	return nil
}

// decodeObject is the UnmarshalJSON of a struct within a command.
func decodeObject(data []byte, into any) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return err
	}
	return decodeFields(fields, into)
}

// explain completes the sentence "the field x ...", without the names of Go's types.
func explain(err error) string {
	if _, ok := errors.AsType[base64.CorruptInputError](err); ok {
		return "must be bytes in base64"
	}
	mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return "is wrong: " + err.Error()
	}

	wanted := "an integer in its range"
	switch kind := mismatch.Type.Kind(); {
	case kind == reflect.String:
		wanted = "a string"
	case kind == reflect.Bool:
		wanted = "true or false"
	case mismatch.Type == reflect.TypeFor[[]byte]():
		wanted = "bytes in base64"
	case kind == reflect.Slice:
		wanted = "a list"
	case kind == reflect.Map:
		wanted = "an object"
	}
	return fmt.Sprintf("has a JSON %s where it needs %s", mismatch.Value, wanted)
}

// unknownName returns the error for a name that is not among the known ones.
func unknownName(kind, name string, known []string) error {
	const longestList = 30
	near := config.Nearest(name, known)
	if i := slices.IndexFunc(known, func(k string) bool { return typo.Of(name, k) }); i >= 0 && near == "" {
		near = known[i]
	}

	switch {
	case near != "":
		return testbroker.Invalidf("unknown %s %q; did you mean %q?", kind, name, near)
	case len(known) <= longestList:
		return testbroker.Invalidf("unknown %s %q; there are %s", kind, name, strings.Join(known, ", "))
	}
	return testbroker.Invalidf("unknown %s %q; use one of Kafka's names, such as %q", kind, name, known[0])
}

// millis is a positive number of milliseconds.
type millis int64

// longestMillis is about 30 years, so that the sum of two durations does not overflow.
const longestMillis = 1e12

func (m *millis) UnmarshalJSON(data []byte) error {
	var n int64
	if err := json.Unmarshal(data, &n); err != nil {
		return err
	}
	if n < 1 {
		return errors.New("it must be at least 1")
	}
	*m = millis(min(n, longestMillis))
	return nil
}

func (m *millis) or(absent time.Duration) time.Duration {
	if m == nil {
		return absent
	}
	return time.Duration(*m) * time.Millisecond
}

// settings are names with values, which the input may give as strings, numbers or booleans.
type settings map[string]string

func (s *settings) UnmarshalJSON(data []byte) error {
	var values map[string]json.RawMessage
	if err := json.Unmarshal(data, &values); err != nil {
		return err
	}

	*s = settings{}
	for name, raw := range values {
		text := string(raw)
		switch raw[0] {
		case 'n': // A null counts as absent.
			continue
		case '[', '{':
			return fmt.Errorf("%s must be a string, a number or a boolean", name)
		case '"':
			_ = json.Unmarshal(raw, &text) // It was checked with its object.
		}
		(*s)[name] = text
	}
	return nil
}

// within returns a field's value, or its default if it is absent.
func within[N int | int32 | int64](name string, given *N, absent, least, most N) (N, error) {
	switch {
	case given == nil:
		return absent, nil
	case *given < least:
		return 0, testbroker.Invalidf("the field %s must be at least %d", name, least)
	case *given > most:
		return 0, testbroker.Invalidf("the field %s must be at most %d", name, most)
	}
	return *given, nil
}
