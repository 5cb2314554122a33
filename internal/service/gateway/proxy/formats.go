// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
	"gregor/internal/base/textfile"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/security/acl"
)

// format is how keys and values are embedded in JSON.
type format string

const (
	formatBinary format = "BINARY"
	formatJSON   format = "JSON"
	formatString format = "STRING"
)

var schemaFormats = map[format]schema.Format{"AVRO": schema.Avro, "JSONSCHEMA": schema.JSON, "PROTOBUF": schema.Protobuf}

func parseFormat(name string) (format, error) {
	f := format(strings.ToUpper(name))
	if f != formatBinary && f != formatJSON && f != formatString && !f.hasSchema() {
		return "", errorf(http.StatusBadRequest, "The format %.40q is none of BINARY, JSON, STRING, AVRO, JSONSCHEMA and PROTOBUF.", name)
	}
	return f, nil
}

func (f format) hasSchema() bool { return schemaFormats[f] != "" }

func (f format) mediaType() string {
	return "application/vnd.kafka." + strings.ToLower(string(f)) + ".v2+json"
}

// schemaChoice selects a schema: by its text, id or version, or else the latest of the subject.
type schemaChoice struct {
	Schema   string `json:"schema"`
	ID       int    `json:"schema_id"`
	Version  int    `json:"schema_version"`
	Subject  string `json:"subject"`
	Strategy string `json:"subject_name_strategy"`
}

var errNoRegistry = &apiError{Code: http.StatusUnprocessableEntity, Message: "Formats with a schema need a registry: start the server with --with registry, or set schema.registry.url of the gateway."}

// encoder converts embedded data to bytes.
type encoder struct {
	format format
	schema registryclient.Registered
	// normalizes is set for keys, if the gateway is set to normalise them.
	normalizes bool
}

// encoder returns that of a key or value. If f is "", it is the format of the schema.
func (c *call) encoder(ctx context.Context, f format, choice schemaChoice, isKey bool) (encoder, error) {
	normalizes := isKey && c.normalizesKeys
	if f != "" && !f.hasSchema() {
		return encoder{format: f, normalizes: normalizes}, nil
	}
	if c.registry == nil {
		return encoder{}, errNoRegistry
	}
	// A registry at schema.registry.url knows only the gateway's user.
	allowed, err := c.env.May(ctx, c.identity, acl.Topic, acl.Write, c.path("topic"))
	if err != nil {
		return encoder{}, err
	}
	if !allowed {
		return encoder{}, kerr.TopicAuthorizationFailed
	}
	found, err := c.findSchema(ctx, schema.Source{Format: schemaFormats[f], Text: choice.Schema}, choice, isKey)
	if err != nil {
		return encoder{}, err
	}
	for actual, kind := range schemaFormats {
		if kind == cmp.Or(found.Format, schema.Avro) && cmp.Or(f, actual) == actual {
			return encoder{actual, found, normalizes}, nil
		}
	}
	return encoder{}, errorf(codeInvalidSchema, "Schema %d is not of the format %s.", found.ID, f)
}

func (c *call) findSchema(ctx context.Context, source schema.Source, choice schemaChoice, isKey bool) (registryclient.Registered, error) {
	if choice.ID != 0 {
		return c.registry.ByIDIn(ctx, cmp.Or(choice.Subject, schema.TopicName.Subject(c.path("topic"), isKey, "")), choice.ID)
	}
	subject, err := choice.subject(c.path("topic"), source, isKey)
	switch {
	case err != nil:
		return registryclient.Registered{}, errorf(codeInvalidSchema, "Invalid schema: %v", err)
	case source.Text != "":
		return c.registry.Register(ctx, subject, source, false)
	}
	return c.registry.Version(ctx, subject, cmp.Or(choice.Version, registryclient.Latest))
}

func (s schemaChoice) subject(topic string, source schema.Source, isKey bool) (string, error) {
	prefix, byRecord := map[string]string{"RECORD_NAME": "", "TOPIC_RECORD_NAME": topic + "-"}[s.Strategy]
	switch {
	case source.Text != "" && source.Format == "":
		return "", errors.New("schema needs type")
	case s.Subject != "":
		return s.Subject, nil
	case byRecord && source.Text == "":
		return "", errors.New("this subject_name_strategy needs schema, schema_id or subject")
	case byRecord:
		if err := source.CheckMemory(); err != nil {
			return "", err
		}
		parsed, err := schema.Parse(source, nil)
		if err != nil {
			return "", err
		}
		return prefix + parsed.Name(nil), nil
	case s.Strategy != "" && s.Strategy != "TOPIC_NAME":
		return "", errors.New("subject_name_strategy must be TOPIC_NAME, RECORD_NAME or TOPIC_RECORD_NAME")
	case isKey:
		return topic + "-key", nil
	}
	return topic + "-value", nil
}

func isNull(data json.RawMessage) bool { return data == nil || string(data) == "null" }

// encode takes valid JSON, and the hints of a consumed record. Without hints, a Protobuf message is the one that the data
// names, or else the first.
func (e encoder) encode(data json.RawMessage, hints schema.Hints) ([]byte, error) {
	if e.normalizes && (e.format == formatJSON || e.format == "JSONSCHEMA") { // The other formats store no JSON text.
		data = normalizeStrings(data)
	}

	switch {
	case isNull(data):
		return nil, nil
	case len(hints.Unknown) > 0:
		return nil, fmt.Errorf("its JSON lacks the fields %.200s, which its own schema does not have; the binary format keeps them",
			strings.Join(hints.Unknown, ", "))
	case e.format.hasSchema():
		payload, indexes, err := e.schema.FromWiderJSON(data, hints.Message)
		if err != nil {
			return nil, err
		}
		return append(e.schema.AppendPrefix(make([]byte, 0, len(payload)+8), e.schema.ID, indexes), payload...), nil
	case e.format == formatJSON:
		return jsontext.Compact(data)
	case data[0] != '"':
		return nil, fmt.Errorf("the format %s needs a string; for other values use the format JSON", e.format)
	case e.format == formatString:
		return bytes.Clone(jsontext.Unquote([]byte(data))), nil
	}
	return base64.RawStdEncoding.AppendDecode([]byte{}, bytes.TrimRight(jsontext.Unquote([]byte(data)), "="))
}

// consumed is a record in a response.
type consumed struct {
	Topic     string `json:"topic"`
	Key       any    `json:"key"`
	Value     any    `json:"value"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	protobufHints
}

// protobufHints are the schema.Hints of a key and a value. Confluent's proxy does not have them, and so cannot tell two
// messages with the same fields apart, and drops the fields that a schema lacks without a notice.
type protobufHints struct {
	KeyMessage         string   `json:"key_message,omitempty"`
	ValueMessage       string   `json:"value_message,omitempty"`
	KeyUnknownFields   []string `json:"key_unknown_fields,omitempty"`
	ValueUnknownFields []string `json:"value_unknown_fields,omitempty"`
}

// decodeRecord embeds a record. Keys that are no JSON or have no schema become strings: most producers
// write them so, where Confluent's proxy fails.
func (s *session) decodeRecord(ctx context.Context, f format, r *kgo.Record) (consumed, error) {
	unreadable := func(err error) error {
		code := codeKafka
		if registryclient.IsRetriable(err) {
			code = codeRetriable
		}
		return errorf(code, "The record at offset %d of %s-%d cannot be read as %s: %v", r.Offset, r.Topic, r.Partition, f, err)
	}
	value, ofValue, err := s.decode(ctx, f, r, false)
	if err != nil {
		return consumed{}, unreadable(err)
	}
	key, ofKey, err := s.decode(ctx, f, r, true)
	if (errors.Is(err, errNotJSON) || errors.Is(err, schema.ErrNoID)) && utf8.Valid(r.Key) {
		key = string(r.Key)
	} else if err != nil {
		return consumed{}, unreadable(err)
	}
	hints := protobufHints{
		KeyMessage: ofKey.Message, KeyUnknownFields: ofKey.Unknown,
		ValueMessage: ofValue.Message, ValueUnknownFields: ofValue.Unknown,
	}
	return consumed{Topic: r.Topic, Key: key, Value: value, Partition: r.Partition, Offset: r.Offset, protobufHints: hints}, nil
}

// readFormat returns the parameter format of a route that reads without a consumer instance.
func (c *call) readFormat() (format, error) {
	f, err := parseFormat(cmp.Or(c.r.URL.Query().Get("format"), string(formatString)))
	if f.hasSchema() && c.registry == nil {
		return "", errNoRegistry
	}
	return f, err
}

// timedRecord is a record in the response of such a route.
type timedRecord struct {
	consumed
	Timestamp int64    `json:"timestamp"`
	Headers   []header `json:"headers,omitempty"`
}

func (s *session) decodeTimed(ctx context.Context, f format, r *kgo.Record) (timedRecord, error) {
	decoded, err := s.decodeRecord(ctx, f, r)
	timed := timedRecord{consumed: decoded, Timestamp: r.Timestamp.UnixMilli()}
	for _, h := range r.Headers {
		timed.Headers = append(timed.Headers, header{h.Key, h.Value})
	}
	return timed, err
}

// jsonSize returns the bytes of embedded JSON, which a schema can make much larger than the record.
func (r timedRecord) jsonSize() int {
	key, _ := r.Key.(json.RawMessage)
	value, _ := r.Value.(json.RawMessage)
	return len(key) + len(value)
}

func schemaHeader(r *kgo.Record, isKey bool) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == schema.HeaderName(isKey) {
			return h.Value
		}
	}
	return nil
}

var errNotJSON = errors.New("it is not JSON")

func (s *session) decode(ctx context.Context, f format, r *kgo.Record, isKey bool) (_ any, hints schema.Hints, _ error) {
	data := r.Value
	if isKey {
		data = r.Key
	}
	switch {
	case data == nil || f == formatBinary:
		return data, hints, nil
	case f == formatString:
		return string(data), hints, nil
	case f.hasSchema():
		value, err := s.registry.SplitIn(ctx, schema.TopicName.Subject(r.Topic, isKey, ""), data, schemaHeader(r, isKey))
		if err != nil {
			return nil, hints, err
		}
		document, err := value.Document(schema.TaggedUnions)
		if err != nil {
			return nil, hints, err
		}
		data, hints = document.JSON, document.Hints
	}
	data = textfile.TrimMark(data)
	if !jsontext.Valid(data) || !utf8.Valid(data) {
		return nil, hints, errNotJSON
	}
	return json.RawMessage(data), hints, nil
}
