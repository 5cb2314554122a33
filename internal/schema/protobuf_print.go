// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"gregor/internal/schema/protobuf"
)

// maxUnknownFields bounds Hints.Unknown.
const maxUnknownFields = 10

// maxPooledBytes bounds the output that a printer or an encoder keeps room for between payloads.
const maxPooledBytes = 256 << 10

// errNoJSON stops the printer at a payload that has no JSON. The library then says why.
var errNoJSON = errors.New("invalid Protobuf data")

// payloadPrinter writes the JSON that package protojson writes with EmitDefaultValues, without spaces.
type payloadPrinter struct {
	codec   *protobufCodec
	decoder *protobuf.Decoder
	style   Style
	out     []byte

	limit protobufLimit
	// visited counts the fields of all messages so far, because the absent ones take time too.
	visited int
	// depth is the number of messages and entries of maps that are open.
	depth int
	// doubtful is set if the library might refuse the payload for something that the JSON does not show.
	doubtful bool
	// path has the names of the fields that lead to the message in progress.
	path []string
	// unknown collects Hints.Unknown.
	unknown []string
	// entries has those of all maps that are open.
	entries []mapEntry[protobuf.Value]
}

// mapEntry is an entry of a map, with a key that is either a number or text.
type mapEntry[V any] struct {
	key   protobuf.Value
	value V
	// position counts the entries before this one.
	position int
}

// compareKeys returns the library's order of the keys of a map.
func compareKeys(key *protobuf.Field, a, b protobuf.Value) int {
	switch {
	case key.Kind == protoreflect.StringKind:
		return bytes.Compare(a.Data, b.Data)
	case key.IsUnsigned():
		return cmp.Compare(uint64(key.Int(a.Bits)), uint64(key.Int(b.Bits)))
	}
	return cmp.Compare(key.Int(a.Bits), key.Int(b.Bits))
}

func sortEntries[V any](key *protobuf.Field, entries []mapEntry[V]) {
	slices.SortFunc(entries, func(a, b mapEntry[V]) int { return cmp.Or(compareKeys(key, a.key, b.key), a.position-b.position) })
}

var printers = sync.Pool{New: func() any { return new(payloadPrinter) }}

// print returns the JSON of a payload. If doubtful is set, it is the library that decides whether the payload is valid.
func (c *protobufCodec) print(m *protobuf.Message, payload []byte, style Style, limit int) (d Document, doubtful bool, err error) {
	p := printers.Get().(*payloadPrinter)
	*p = payloadPrinter{codec: c, decoder: protobuf.NewDecoder(), style: style, out: p.out, path: p.path, entries: p.entries}
	p.limit = protobufLimit{bytes: limit, types: c.types, root: m, payload: payload}
	defer p.close()

	err = p.message(m, protobuf.Value{Data: payload}, nil)
	doubtful = err != nil || p.doubtful || p.decoder.Replaced
	switch {
	case errors.Is(err, errJSONLimit), p.isOverLimit(), doubtful && !p.limit.allowsEstimate():
		return d, false, errJSONLimit
	case err != nil:
		return d, doubtful, err
	}

	slices.Sort(p.unknown)
	d.JSON, d.Unknown = bytes.Clone(p.out), p.unknown
	return d, doubtful, nil
}

func (p *payloadPrinter) isOverLimit() bool { return !p.limit.allows(p.visited + len(p.out)) }

func (p *payloadPrinter) close() {
	p.decoder.Close()
	clear(p.entries)
	*p = payloadPrinter{out: p.out[:0], path: p.path[:0], entries: p.entries[:0]}
	if cap(p.out) <= maxPooledBytes {
		printers.Put(p)
	}
}

// message writes a message. typeURL is set for the content of an Any that is written as an object.
func (p *payloadPrinter) message(m *protobuf.Message, v protobuf.Value, typeURL []byte) error {
	p.visited += len(m.Fields)
	// The estimate does not count the absent value of a map's entry as a level.
	if p.depth > maxDepth+1 || p.isOverLimit() {
		return errJSONLimit
	}
	// The library's own limit is a little lower.
	p.doubtful = p.doubtful || m.Unusual || p.depth >= maxDepth-1

	fields, err := p.decoder.Read(m, v)
	if err != nil {
		return err
	}
	for _, tag := range p.decoder.Skipped {
		p.addUnknown(tag.Number)
	}

	p.depth++
	err = p.inForm(m, fields, v, typeURL)
	p.depth--
	fields.Release()
	return err
}

func (p *payloadPrinter) addUnknown(number protowire.Number) {
	p.doubtful = p.doubtful || number > protowire.MaxValidNumber
	if p.style == Plain || len(p.unknown) >= maxUnknownFields {
		return
	}
	if name := strings.Join(append(p.path, strconv.Itoa(int(number))), "."); !slices.Contains(p.unknown, name) {
		p.unknown = append(p.unknown, name)
	}
}

func (p *payloadPrinter) inForm(m *protobuf.Message, fields protobuf.Fields, v protobuf.Value, typeURL []byte) error {
	switch m.Form {
	case protobuf.Object:
		return p.object(m, fields, typeURL)
	case protobuf.Wrapper:
		return p.field(m.Fields[0], fields)
	case protobuf.Dynamic:
		return p.dynamic(m, fields)
	case protobuf.Any:
		return p.packed(fields.Get(m.Fields[0]).Data, fields.Get(m.Fields[1]).Data)
	case protobuf.Timestamp:
		return p.timestamp(int64(fields.Get(m.Fields[0]).Bits), int32(fields.Get(m.Fields[1]).Bits))
	case protobuf.Duration:
		return p.duration(int64(fields.Get(m.Fields[0]).Bits), int32(fields.Get(m.Fields[1]).Bits))
	}

	// The other forms are too rare to be worth code of their own.
	if !p.limit.allowsEstimate() {
		return errJSONLimit
	}
	text, err := p.codec.printWithLibrary(m, p.decoder.Joined(v), p.style)
	if err != nil {
		return err
	}
	// Package protojson varies its spaces on purpose.
	text, err = compactJSON(text)
	p.out = append(p.out, text...)
	return err
}

func (p *payloadPrinter) object(m *protobuf.Message, fields protobuf.Fields, typeURL []byte) error {
	p.out = append(p.out, '{')
	start := len(p.out)
	if typeURL != nil {
		p.out = protobuf.AppendQuoted(append(p.out, `"`+typeMember+`":`...), typeURL)
	}

	for _, f := range m.Fields {
		if (f.HasPresence || f.IsExtension) && !fields.Has(f) {
			p.doubtful = p.doubtful || f.IsRequired
			continue
		}

		if len(p.out) > start {
			p.out = append(p.out, ',')
		}
		name := f.QuotedTextName
		if p.style == TaggedUnions {
			name = f.QuotedJSONName
		}
		p.out = append(append(p.out, name...), ':')
		if err := p.field(f, fields); err != nil {
			return err
		}
	}
	p.out = append(p.out, '}')
	return nil
}

func (p *payloadPrinter) field(f *protobuf.Field, fields protobuf.Fields) (err error) {
	if f.Message == nil && !f.IsRepeated {
		return p.scalar(f, fields.Get(f))
	}

	p.path = append(p.path, f.Name)
	switch {
	case f.IsMap:
		err = p.mapOf(f, fields)
	case f.IsRepeated:
		err = p.list(f, fields)
	default:
		err = p.value(f, fields.Get(f))
	}
	p.path = p.path[:len(p.path)-1]
	return err
}

func (p *payloadPrinter) list(f *protobuf.Field, fields protobuf.Fields) error {
	p.out = append(p.out, '[')
	start := len(p.out)
	err := fields.Each(f, func(v protobuf.Value) error {
		if len(p.out) > start {
			p.out = append(p.out, ',')
		}
		return p.value(f, v)
	})
	p.out = append(p.out, ']')
	return err
}

// mapOf writes the entries in the order of their keys. Of several with one key, the last one counts.
func (p *payloadPrinter) mapOf(f *protobuf.Field, fields protobuf.Fields) error {
	key, value := f.Message.ByNumber(1), f.Message.ByNumber(2)
	base := len(p.entries)
	err := fields.Each(f, func(v protobuf.Value) error {
		// The entries are released with the message that has the map.
		entry, err := p.decoder.Read(f.Message, v)
		p.doubtful = p.doubtful || len(p.decoder.Skipped) > 0
		p.entries = append(p.entries, mapEntry[protobuf.Value]{entry.Get(key), entry.Get(value), len(p.entries)})
		return err
	})
	if err != nil {
		return err
	}
	end := len(p.entries)
	sortEntries(key, p.entries[base:])

	p.out = append(p.out, '{')
	start := len(p.out)
	p.depth++
	for i := base; i < end; i++ {
		if i+1 < end && compareKeys(key, p.entries[i].key, p.entries[i+1].key) == 0 {
			p.doubtful = true
			continue
		}
		if len(p.out) > start {
			p.out = append(p.out, ',')
		}
		if err := p.mapKey(key, p.entries[i].key); err != nil {
			return err
		}
		if err := p.value(value, p.entries[i].value); err != nil {
			return err
		}
	}
	p.depth--
	p.out = append(p.out, '}')

	clear(p.entries[base:])
	p.entries = p.entries[:base]
	return nil
}

func (p *payloadPrinter) mapKey(key *protobuf.Field, v protobuf.Value) error {
	start := len(p.out)
	err := p.scalar(key, v)
	if err == nil && p.out[start] != '"' {
		p.out = append(slices.Insert(p.out, start, '"'), '"')
	}
	p.out = append(p.out, ':')
	return err
}

func (p *payloadPrinter) value(f *protobuf.Field, v protobuf.Value) error {
	if f.Message != nil {
		return p.message(f.Message, v, nil)
	}
	return p.scalar(f, v)
}

func (p *payloadPrinter) scalar(f *protobuf.Field, v protobuf.Value) error {
	switch f.Kind {
	case protoreflect.StringKind:
		if !utf8.Valid(v.Data) {
			return errNotUTF8
		}
		p.out = protobuf.AppendQuoted(p.out, v.Data)
	case protoreflect.BytesKind:
		p.out = append(base64.StdEncoding.AppendEncode(append(p.out, '"'), v.Data), '"')
	case protoreflect.BoolKind:
		p.out = strconv.AppendBool(p.out, v.Bits != 0)
	case protoreflect.FloatKind:
		p.float(float64(math.Float32frombits(uint32(v.Bits))), 32)
	case protoreflect.DoubleKind:
		p.float(math.Float64frombits(v.Bits), 64)
	case protoreflect.EnumKind:
		return p.enum(f.Enum, int32(v.Bits))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		p.out = append(strconv.AppendUint(append(p.out, '"'), v.Bits, 10), '"')
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		p.out = append(strconv.AppendInt(append(p.out, '"'), f.Int(v.Bits), 10), '"')
	default:
		p.out = strconv.AppendInt(p.out, f.Int(v.Bits), 10)
	}
	return nil
}

// enum checks the limit, because one byte can stand for a name of any length.
func (p *payloadPrinter) enum(e *protobuf.Enum, number int32) error {
	switch name, isNamed := e.Names[number]; {
	case p.isOverLimit():
		return errJSONLimit
	case e.IsNull:
		p.out = append(p.out, "null"...)
	case isNamed:
		p.out = protobuf.AppendQuoted(p.out, name)
	default:
		p.out = strconv.AppendInt(p.out, int64(number), 10)
	}
	return nil
}

// float writes a number as JavaScript does.
func (p *payloadPrinter) float(v float64, bits int) {
	smallest, tooLarge := 1e-6, 1e21
	if bits == 32 {
		smallest, tooLarge = float64(float32(smallest)), float64(float32(tooLarge))
	}

	switch size := math.Abs(v); {
	case math.IsNaN(v):
		p.out = append(p.out, `"NaN"`...)
	case math.IsInf(v, 1):
		p.out = append(p.out, `"Infinity"`...)
	case math.IsInf(v, -1):
		p.out = append(p.out, `"-Infinity"`...)
	case v == 0 || (size >= smallest && size < tooLarge):
		p.out = strconv.AppendFloat(p.out, v, 'f', -1, bits)
	default:
		p.out = strconv.AppendFloat(p.out, v, 'e', -1, bits)
		if last := len(p.out) - 1; bytes.HasSuffix(p.out[:last], []byte("e-0")) {
			p.out = slices.Delete(p.out, last-1, last)
		}
	}
}

// dynamic writes a google.protobuf.Value, which must have a member, and no number that JSON lacks.
func (p *payloadPrinter) dynamic(m *protobuf.Message, fields protobuf.Fields) error {
	i := slices.IndexFunc(m.Fields, fields.Has)
	if i < 0 {
		return errNoJSON
	}

	f := m.Fields[i]
	if n := math.Float64frombits(fields.Get(f).Bits); f.Kind == protoreflect.DoubleKind && (math.IsNaN(n) || math.IsInf(n, 0)) {
		return errNoJSON
	}
	return p.field(f, fields)
}

// packed writes a google.protobuf.Any.
func (p *payloadPrinter) packed(typeURL, content []byte) error {
	if len(typeURL)+len(content) == 0 {
		p.out = append(p.out, "{}"...)
		return nil
	}
	m := p.codec.types.Packed(typeURL)
	if m == nil || !utf8.Valid(typeURL) {
		return errNoJSON
	}

	if m.Form == protobuf.Object {
		return p.message(m, protobuf.Value{Data: content}, typeURL)
	}

	p.out = protobuf.AppendQuoted(append(p.out, `{"`+typeMember+`":`...), typeURL)
	p.out = append(p.out, `,"`+valueMember+`":`...)
	err := p.message(m, protobuf.Value{Data: content}, nil)
	p.out = append(p.out, '}')
	return err
}

func (p *payloadPrinter) timestamp(seconds int64, nanos int32) error {
	if !(&timestamppb.Timestamp{Seconds: seconds, Nanos: nanos}).IsValid() {
		return errNoJSON
	}

	p.out = time.Unix(seconds, 0).UTC().AppendFormat(append(p.out, '"'), time.RFC3339)
	p.out = append(appendFraction(p.out[:len(p.out)-len("Z")], nanos), `Z"`...)
	return nil
}

func (p *payloadPrinter) duration(seconds int64, nanos int32) error {
	if !(&durationpb.Duration{Seconds: seconds, Nanos: nanos}).IsValid() {
		return errNoJSON
	}

	p.out = append(p.out, '"')
	if seconds < 0 || nanos < 0 {
		p.out = append(p.out, '-')
		seconds, nanos = -seconds, -nanos
	}
	p.out = append(appendFraction(strconv.AppendInt(p.out, seconds, 10), nanos), `s"`...)
	return nil
}

// appendFraction appends the fraction of a second with 0, 3, 6 or 9 digits.
func appendFraction(dst []byte, nanos int32) []byte {
	if nanos == 0 {
		return dst
	}

	// The leading 1 keeps the zeros after it, and makes room for the point.
	digits, point := 1e9+int64(nanos), len(dst)
	for digits%1000 == 0 {
		digits /= 1000
	}
	dst = strconv.AppendInt(dst, digits, 10)
	dst[point] = '.'
	return dst
}
