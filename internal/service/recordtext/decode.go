// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/jsontext"
	"gregor/internal/base/textfile"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
)

// Format is how a key or a value is read or written.
type Format string

// The formats. Only Float, Protobuf and those of Choices can be asked for when reading.
const (
	Auto        Format = ""
	Text        Format = "text"
	Hex         Format = "hex"
	Integer     Format = "integer"
	Float       Format = "float"
	Protobuf    Format = "protobuf"
	CBOR        Format = "cbor"
	MessagePack Format = "msgpack"
	XML         Format = "xml"
	JSON        Format = "json"
	Schema      Format = "schema"
	Internal    Format = "internal"
	Null        Format = "null"
	Masked      Format = "masked"
	Original    Format = "original" // the bytes of the record that is sent again
)

// Choices are the formats of a Decoder that the console offers.
var Choices = []Format{Auto, Text, Hex, Integer, CBOR, MessagePack, XML}

const (
	// maxDecoded bounds the time and memory for converting a format to JSON.
	maxDecoded = 4 << 20
	// maxSchemaJSON does so for a schema, whose names and defaults can make a small record large.
	maxSchemaJSON = 8 << 20
	// maxUnknownSchemas bounds the requests for binary data that only looks as if it began with a schema id.
	maxUnknownSchemas = 100
)

var (
	errTooLarge = fmt.Errorf("it is larger than %s", bytesize.Text(maxDecoded))
	errTooDeep  = fmt.Errorf("it is nested more than %d levels deep", maxDepth)
)

// Data is a decoded key, value or header.
type Data struct {
	Format  Format
	Bytes   []byte // JSON if IsJSON
	IsJSON  bool
	Schema  *registryclient.Value
	Problem error // why the format that was expected is not used
	// Hints is complete only from Annotate.
	Hints schema.Hints
}

// Show returns the text of at most limit bytes of the data, and whether there are more.
func (d Data) Show(limit int) (text string, truncated bool) {
	n := min(limit, len(d.Bytes))
	if d.Format == Hex {
		return hex.EncodeToString(d.Bytes[:n]), n < len(d.Bytes)
	}
	for back := 1; back < utf8.UTFMax && 0 < n && n < len(d.Bytes) && !utf8.RuneStart(d.Bytes[n]); back++ {
		n--
	}
	return string(d.Bytes[:n]), n < len(d.Bytes)
}

func (d Data) String() string {
	text, _ := d.Show(len(d.Bytes))
	return text
}

// Excerpt is the beginning of decoded data.
type Excerpt struct {
	Format    Format
	Text      string
	Truncated bool
}

// Excerpt returns at most limit bytes.
func (d Data) Excerpt(limit int) Excerpt {
	text, truncated := d.Show(limit)
	return Excerpt{d.Format, text, truncated}
}

// Decoder decodes the records of one topic. The zero value knows JSON, text and hex.
type Decoder struct {
	KeyFormat, ValueFormat Format
	// KeyMessage and ValueMessage must be set for the format Protobuf.
	KeyMessage, ValueMessage Message
	// Split finds the schema of data; see UseRegistry.
	Split func(subject string, data, header []byte) (registryclient.Value, error)
	// Internal converts a record of an internal topic to JSON, and returns nil for any other.
	Internal func(*kgo.Record) (key, value []byte)
	// Mask applies to everything that is decoded. The formats are then ignored, because another reading of
	// the same bytes could reveal a field.
	Mask *Mask
	// OnProblem, if set, hears of each key or value that is not in the expected format, as often as it is decoded.
	OnProblem func(r *kgo.Record, isKey bool, problem error)
	// OnUnknownFields, if set, hears of the Protobuf fields that Convert leaves out because their schema lacks them.
	OnUnknownFields func(r *kgo.Record, isKey bool, fields []string)

	// RegistryErr is set once the registry of UseRegistry has not responded, or has refused a request.
	RegistryErr error

	keySchemas, valueSchemas schemaLookups
}

// idInTopic has the topic, because its subject tells the registry's context, which has its own ids.
type idInTopic struct {
	topic string
	id    schema.Identifier
}

type schemaLookups struct {
	results map[idInTopic]error
	failed  int
}

// UseRegistry decodes with the schemas of a registry until ctx ends.
func (d *Decoder) UseRegistry(ctx context.Context, c *registryclient.Client) {
	d.Split = func(subject string, data, header []byte) (registryclient.Value, error) {
		v, err := c.SplitIn(ctx, subject, data, header)
		_, refused := errors.AsType[*registryclient.Error](err)
		if (refused && !registryclient.IsNotFound(err)) || errors.Is(err, registryclient.ErrUnreachable) {
			d.RegistryErr = err
		}
		return v, err
	}
}

// rendering is how data with a schema tells its type, where its JSON alone does not.
type rendering int

const (
	// bare does not tell it. The paths of filters and masks refer to this form, so that they fit every branch of a union.
	bare rendering = iota
	// inPlace tells it in the JSON, as schema.Exact does.
	inPlace
	// withHints tells it in Data.Hints.
	withHints
	// forFields is bare, and ignores the formats Text and Hex, which only say how data is shown and would leave it without fields.
	forFields
)

// Key decodes the key for display.
func (d *Decoder) Key(r *kgo.Record) Data { return d.masked(r, true, inPlace) }

// Value decodes the value for display.
func (d *Decoder) Value(r *kgo.Record) Data { return d.masked(r, false, inPlace) }

func (d *Decoder) masked(r *kgo.Record, isKey bool, as rendering) Data {
	if d.Mask != nil {
		as = bare // The name of a branch would be a step that the mask's paths do not have.
	}

	part := "value"
	if isKey {
		part = "key"
	}
	return d.Mask.apply(part, d.render(r, isKey, as).detect())
}

// Header decodes the value of a header.
func (d *Decoder) Header(h kgo.RecordHeader) Data {
	if d.Mask == nil {
		return Data{Bytes: h.Value}.textOrHex()
	}
	return d.Mask.apply("headers."+h.Key, Data{Bytes: h.Value}.detect())
}

// Convert decodes a key or a value that has a schema or a chosen format. Other data keeps its bytes and the format
// Auto. It does not apply the mask. An Encoder makes the same value of the JSON of a schema.
func (d *Decoder) Convert(r *kgo.Record, isKey bool) Data {
	data := d.render(r, isKey, inPlace)
	if data.Hints.Unknown != nil && d.OnUnknownFields != nil {
		d.OnUnknownFields(r, isKey, data.Hints.Unknown)
	}
	return data
}

// Annotate is Convert for output that has room for Data.Hints. The JSON never names a branch or a message.
func (d *Decoder) Annotate(r *kgo.Record, isKey bool) Data { return d.render(r, isKey, withHints) }

func (d *Decoder) render(r *kgo.Record, isKey bool, as rendering) Data {
	data := d.convert(r, isKey, as)
	if data.Problem != nil && d.OnProblem != nil {
		d.OnProblem(r, isKey, data.Problem)
	}
	return data
}

func (d *Decoder) convert(r *kgo.Record, isKey bool, as rendering) Data {
	raw, format, message := r.Value, d.ValueFormat, &d.ValueMessage
	if isKey {
		raw, format, message = r.Key, d.KeyFormat, &d.KeyMessage
	}
	if as == forFields && (format == Text || format == Hex) {
		format = Auto
	}

	switch {
	case raw == nil:
		return Data{Format: Null}
	case format == Protobuf && d.Mask == nil:
		return message.decode(raw)
	case format != Auto && d.Mask == nil:
		return decodeAs(format, raw)
	case d.Internal != nil:
		key, text := d.Internal(r)
		if isKey {
			text = key
		}
		if text != nil {
			return converted(Internal, raw, text, nil)
		}
	}
	if header := LastHeader(r, schema.HeaderName(isKey)); d.Split != nil && (header != nil || (len(raw) > 4 && raw[0] <= 1)) {
		return d.decodeWithSchema(r.Topic, raw, header, isKey, as)
	}
	return Data{Bytes: raw}
}

// LastHeader returns the value of the last header with a name, or nil.
func LastHeader(r *kgo.Record, name string) (value []byte) {
	for _, h := range r.Headers {
		if h.Key == name {
			value = h.Value
		}
	}
	return value
}

func (d *Decoder) decodeWithSchema(topic string, raw, header []byte, isKey bool, as rendering) Data {
	lookups := &d.valueSchemas
	if isKey {
		lookups = &d.keySchemas
	}
	envelope, err := schema.ReadEnvelope(raw, header)
	key := idInTopic{topic, envelope.Identifier}
	problem, asked := lookups.results[key]
	switch {
	case err != nil, envelope.Identifier == schema.Identifier{}, !asked && lookups.failed >= maxUnknownSchemas:
		return Data{Bytes: raw}
	case problem != nil:
		return Data{Bytes: raw, Problem: problem}
	case !asked && registryclient.IsRetriable(d.RegistryErr): // Each further request could take its whole timeout.
		return Data{Bytes: raw, Problem: d.RegistryErr}
	case len(raw) > maxDecoded:
		return Data{Bytes: raw, Problem: errTooLarge}
	case lookups.results == nil:
		lookups.results = map[idInTopic]error{}
	}
	v, err := d.Split(schema.TopicName.Subject(topic, isKey, ""), raw, header)
	if v.Schema == nil {
		err = fmt.Errorf("its schema %s is not available: %w", envelope.String(), err)
		problem = err
		lookups.failed++
	}
	lookups.results[key] = problem
	if err != nil {
		return Data{Bytes: raw, Problem: err}
	}
	document, err := as.of(v)
	data := converted(Schema, raw, document.JSON, err)
	if data.IsJSON {
		data.Schema, data.Hints = &v, document.Hints
	}
	return data
}

func (as rendering) of(v registryclient.Value) (schema.Document, error) {
	style := schema.Plain
	switch as {
	case withHints:
		return v.ToDocument(v.Payload, v.Indexes, maxSchemaJSON)
	case inPlace:
		style = schema.Exact
	}
	return v.Render(v.Payload, v.Indexes, style, maxSchemaJSON)
}

func decodeAs(format Format, raw []byte) Data {
	var text []byte
	var err error
	switch {
	case format == Text, format == Hex:
		return Data{Format: format, Bytes: raw}
	case len(raw) > maxDecoded:
		err = errTooLarge
	case format == Integer:
		text, err = integerToJSON(raw)
	case format == Float:
		text, err = transcode(raw, (*transcoder).javaFloat)
	case format == CBOR:
		text, err = transcode(raw, (*transcoder).cbor)
	case format == MessagePack:
		text, err = transcode(raw, (*transcoder).messagePack)
	default:
		text, err = xmlToJSON(raw)
	}
	return converted(format, raw, text, err)
}

func converted(format Format, raw, text []byte, err error) Data {
	if err == nil && !jsontext.Valid(text) {
		err = errors.New("it is not valid JSON")
	}
	if err != nil {
		return Data{Bytes: raw, Problem: err}
	}
	return Data{Format: format, Bytes: bytes.TrimSpace(text), IsJSON: true}
}

// integerToJSON reads what Java's serializers of short, int and long write.
func integerToJSON(raw []byte) ([]byte, error) {
	if n := len(raw); n != 2 && n != 4 && n != 8 {
		return nil, errors.New("an integer has 2, 4 or 8 bytes")
	}
	return strconv.AppendInt(nil, (&transcoder{in: raw}).signed(len(raw)), 10), nil
}

// javaFloat reads what Java's serializers of float and double write.
func (t *transcoder) javaFloat() {
	switch len(t.in) {
	case 4:
		t.float(float64(math.Float32frombits(uint32(t.unsigned(4)))), 32)
	case 8:
		t.float(math.Float64frombits(t.unsigned(8)), 64)
	default:
		t.fail(errors.New("a float has 4 bytes, and a double has 8"))
	}
}

// detect tells JSON, text and binary data apart, unless the format is known.
func (d Data) detect() Data {
	if d.Format != Auto {
		return d
	}
	if text := textfile.TrimMark(d.Bytes); jsontext.Valid(text) && utf8.Valid(text) {
		return Data{Format: JSON, Bytes: bytes.TrimSpace(text), IsJSON: true, Problem: d.Problem}
	}
	return d.textOrHex()
}

func (d Data) textOrHex() Data {
	switch {
	case d.Bytes == nil:
		d.Format = Null
	case isText(d.Bytes):
		d.Format = Text
	default:
		d.Format = Hex
	}
	return d
}

func isText(b []byte) bool { return bytes.IndexByte(b, 0) < 0 && utf8.Valid(b) }
