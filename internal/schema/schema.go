// SPDX-License-Identifier: Apache-2.0

// Package schema parses and compares Avro, Protobuf and JSON schemas, and
// validates and converts the payloads that they describe. It never reads a file
// or a URL: other schemas come only from the caller's [Resolver].
//
// The JSON Schema validator is not a library, because the broker runs it on the records of any producer.
// It needs a bound on the steps for a payload and must not decode the payload into values, and the
// comparison of schemas works on the same compiled nodes. The library that streams/registry uses has no
// such bound, and compiles its meta-schemas at every start of a program. A test compares the two.
package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/base/jsontext"
	"gregor/internal/base/textfile"
)

// Limits of schemas and payloads.
const (
	MaxSize           = 1 << 20  // bytes of one schema
	maxTotalSize      = 16 << 20 // bytes of a schema with all that it references
	MaxReferences     = 1000
	maxReferenceDepth = 64
	maxDepth          = 256 // nesting in a schema or a payload
)

// The default limit of ToJSONWithin, and what counts against it besides the text, in bytes.
const (
	MaxJSONSize   = 64 << 20
	valueCost     = 16 // a number or string of Protobuf
	slowValueCost = 64 // a message of Protobuf, a decimal of Avro
)

var (
	// ErrTooLarge is the error for a schema of more than MaxSize bytes.
	ErrTooLarge = errors.New("the schema is larger than 1 MiB")

	errTooDeep    = jsontext.DepthError(maxDepth)
	errTruncated  = errors.New("the payload ends too early")
	errNotUTF8    = errors.New("a string is not valid UTF-8")
	errTooComplex = errors.New("the payload takes too many steps to validate")
	errJSONLimit  = errors.New("the payload is too large or has too many values to be shown as JSON")
)

// Format is a schema language, named as in the REST API's schemaType.
type Format string

// The formats.
const (
	Avro     Format = "AVRO"
	Protobuf Format = "PROTOBUF"
	JSON     Format = "JSON"
)

// ParseFormat reads the name of a format. The empty name is Avro.
func ParseFormat(name string) (Format, error) {
	switch f := cmp.Or(Format(strings.ToUpper(name)), Avro); f {
	case Avro, Protobuf, JSON:
		return f, nil
	}
	return "", fmt.Errorf("unknown schema type %.100q: use AVRO, PROTOBUF or JSON", name)
}

// Reference binds a name in a schema (a type, an import or a $ref) to a registered schema.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Source is a schema before it is parsed.
type Source struct {
	Format     Format      `json:"schemaType,omitempty"`
	References []Reference `json:"references,omitempty"`
	Text       string      `json:"schema"`
}

// Style selects a JSON representation of payloads.
type Style int

const (
	// Plain has bare unions, decimals as numbers, and Protobuf's fields named as declared. Filters and masks read it.
	Plain Style = iota
	// TaggedUnions is the JSON encoding of the format's own specification.
	TaggedUnions
	// Exact is Plain, except where that would be read back as another type. There it names the branch of a union as
	// TaggedUnions does, and a Protobuf message that would be taken for the first in the member "@type".
	Exact
	// hinted is Plain with Hints.
	hinted
)

// codec is the part of a schema that depends on its format.
type codec interface {
	name(indexes []int) string
	validate(payload []byte, indexes []int) error
	toJSON(payload []byte, indexes []int, style Style, limit int) (Document, error)
	fromJSON(d Document, indexes []int) ([]byte, []int, error)
}

// Schema is a parsed schema. It is immutable. The indexes that its methods take
// select a message of a Protobuf file; nil is the first one.
type Schema struct {
	Source
	imports []imported
	codec   codec
	digests atomic.Pointer[knownDigest]
}

// Parse parses a schema and those that it references. resolve may be nil if there are none.
func Parse(src Source, resolve Resolver) (*Schema, error) {
	var err error
	if src.Format, err = ParseFormat(string(src.Format)); err != nil {
		return nil, err
	}
	if len(src.Text) > MaxSize {
		return nil, ErrTooLarge
	}
	src.Text = textfile.TrimMark(src.Text)
	if strings.TrimSpace(src.Text) == "" {
		return nil, errors.New("the schema is empty")
	}
	s := &Schema{Source: src}
	if s.imports, err = resolveAll(src, resolve); err != nil {
		return nil, err
	}
	switch src.Format {
	case Avro:
		s.codec, err = parseAvro(src.Text, s.imports)
	case Protobuf:
		s.codec, err = parseProtobuf(src.Text, s.imports)
	case JSON:
		s.codec, err = parseJSONSchema(src.Text, s.imports)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Name returns the full name of the record or message, or the title of a JSON schema.
func (s *Schema) Name(indexes []int) string { return s.codec.name(indexes) }

// Validate checks that payload is one value of the schema, with no bytes after it.
func (s *Schema) Validate(payload []byte, indexes []int) error {
	return s.codec.validate(payload, indexes)
}

// ToJSON converts a payload to one line of JSON.
func (s *Schema) ToJSON(payload []byte, indexes []int, style Style) ([]byte, error) {
	return s.ToJSONWithin(payload, indexes, style, MaxJSONSize)
}

// ToJSONWithin is ToJSON that gives up at about limit bytes of Avro's or Protobuf's JSON. Values that are slow to
// convert count for more than their size, so that the limit also bounds the time.
func (s *Schema) ToJSONWithin(payload []byte, indexes []int, style Style, limit int) ([]byte, error) {
	d, err := s.codec.toJSON(payload, indexes, style, limit)
	return d.JSON, err
}

// FromJSON converts JSON of any style to a valid payload, or names the field whose value it would change. For Avro's
// decimals and times it also takes strings such as "12.50" and "2026-12-26". Callers that write the indexes of a
// message need FromDocument, because the JSON may name another one.
func (s *Schema) FromJSON(text []byte, indexes []int) ([]byte, error) {
	payload, _, err := s.FromDocument(Document{JSON: text}, indexes)
	return payload, err
}

// FromWiderJSON is FromDocument for programs that send the JSON encoding of Avro's specification: a string for a decimal
// is its bytes, or is refused if it looks like an amount.
//
// It leaves out the fields that an Avro record lacks, as Java's decoder does, but still refuses one that seems to be misnamed.
func (s *Schema) FromWiderJSON(text []byte, message string) (payload []byte, indexes []int, err error) {
	c, isAvro := s.codec.(*avroCodec)
	if !isAvro {
		return s.FromDocument(Document{JSON: text, Hints: Hints{Message: message}}, nil)
	}

	defer takeTurn(text)()
	payload, err = encodeAvro(c.root, text, specifiedJSON, nil)
	return payload, nil, err
}

// Imports returns the texts of all direct and indirect references by name.
func (s *Schema) Imports() map[string]string { return textsByName(s.imports) }

// stepsFor bounds the work on a payload. Without a bound, a small schema whose
// definitions each use the previous one twice would take exponential time.
func stepsFor(payload []byte) int { return 50_000 + 100*min(len(payload), 16<<20) }

// pathError is an error at a place inside a value.
type pathError struct {
	reversed []string
	err      error
}

func (e *pathError) Error() string {
	path := slices.Clone(e.reversed)
	slices.Reverse(path)
	return fmt.Sprintf("at %.200q: %v", strings.Join(path, "."), e.err)
}

func (e *pathError) Unwrap() error { return e.err }

// inside prepends a step to the path of err.
func inside(step string, err error) error {
	e, ok := errors.AsType[*pathError](err)
	if !ok {
		e = &pathError{err: err}
	}
	e.reversed = append(e.reversed, step)
	return e
}
