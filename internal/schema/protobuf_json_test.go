// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// libraryDocument converts a payload with nothing but the library.
func libraryDocument(s *Schema, payload []byte, indexes []int, style Style) (d Document, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			d, err = Document{}, fmt.Errorf("invalid Protobuf data: %v", cause)
		}
	}()

	message, types := dynamicpb.NewMessage(assert.Must(s.Message(indexes))), s.codec.(*protobufCodec).resolver()
	if err := (proto.UnmarshalOptions{Resolver: types, RecursionLimit: maxDepth}).Unmarshal(payload, message); err != nil {
		return d, err
	}
	text, err := protojson.MarshalOptions{Resolver: types, UseProtoNames: style != TaggedUnions, EmitDefaultValues: true}.Marshal(message)
	if err != nil {
		return d, err
	}

	d.JSON, d.Message = assert.Must(compactJSON(text)), s.MessageHint(indexes)
	first := dynamicpb.NewMessage(assert.Must(s.Message(nil)))
	if style == Exact && d.Message != "" && (protojson.UnmarshalOptions{Resolver: types}).Unmarshal(d.JSON, first) == nil {
		d.JSON = withTypeMember(d.JSON, d.Message)
	}
	if style != Plain {
		d.Unknown = appendUnknown(nil, nil, message, types)
		slices.Sort(d.Unknown)
	}
	return d, nil
}

// appendUnknown adds the fields of a message that its descriptor lacks. path has the names of the fields that lead to it.
func appendUnknown(found, path []string, m protoreflect.Message, types linker.Resolver) []string {
	for b := m.GetUnknown(); len(b) > 0 && len(found) < maxUnknownFields; {
		number, _, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		if name := strings.Join(append(path, strconv.Itoa(int(number))), "."); !slices.Contains(found, name) {
			found = append(found, name)
		}
		b = b[size:]
	}

	if packed := unpackAny(m, types); packed != nil {
		return appendUnknown(found, path, packed, types)
	}

	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		visit := func(v protoreflect.Value) {
			found = appendUnknown(found, append(path, string(f.Name())), v.Message(), types)
		}
		switch {
		case f.Message() == nil, f.IsMap() && f.MapValue().Message() == nil:
		case f.IsMap():
			v.Map().Range(func(_ protoreflect.MapKey, v protoreflect.Value) bool {
				visit(v)
				return true
			})
		case f.IsList():
			for item := range each(v.List()) {
				visit(item)
			}
		default:
			visit(v)
		}
		return true
	})
	return found
}

// unpackAny returns the content of a google.protobuf.Any, or nil.
func unpackAny(m protoreflect.Message, types linker.Resolver) protoreflect.Message {
	fields := m.Descriptor().Fields()
	if m.Descriptor().FullName() != "google.protobuf.Any" || fields.ByNumber(1) == nil || fields.ByNumber(2) == nil {
		return nil
	}

	content, isBytes := m.Get(fields.ByNumber(2)).Interface().([]byte)
	packed, err := types.FindMessageByURL(m.Get(fields.ByNumber(1)).String())
	if err != nil || !isBytes {
		return nil
	}
	inner := packed.New()
	if (proto.UnmarshalOptions{Resolver: types, AllowPartial: true}).Unmarshal(content, inner.Interface()) != nil {
		return nil
	}
	return inner
}

// isSameError allows for the library naming any one of several missing fields.
func isSameError(a, b error) bool {
	isAboutRequired := func(err error) bool { return strings.Contains(fmt.Sprint(err), "required field") }
	return fmt.Sprint(a) == fmt.Sprint(b) || (isAboutRequired(a) && isAboutRequired(b))
}

// comparePrinted returns the JSON of a payload, or nil if it is refused.
func comparePrinted(t *testing.T, s *Schema, payload []byte, indexes []int, style Style) []byte {
	t.Helper()
	got, err := s.Render(payload, indexes, style, MaxJSONSize)
	want, wantErr := libraryDocument(s, payload, indexes, style)
	// Which fields are the first is left open.
	sameUnknown := slices.Equal(got.Unknown, want.Unknown) || min(len(got.Unknown), len(want.Unknown)) == maxUnknownFields
	if !isSameError(err, wantErr) || !bytes.Equal(got.JSON, want.JSON) || got.Message != want.Message || !sameUnknown {
		t.Fatalf("%x as message %v in style %d of\n%s\n got %s, %+v, %v\nwant %s, %+v, %v",
			payload, indexes, style, s.Text, got.JSON, got.Hints, err, want.JSON, want.Hints, wantErr)
	}
	return got.JSON
}

// compareEncoded reports whether the encoder has converted JSON without the library. If so, both must agree.
func compareEncoded(t *testing.T, s *Schema, text string, indexes []int) bool {
	t.Helper()
	c, descriptor := s.codec.(*protobufCodec), assert.Must(s.Message(indexes))
	e := c.newEncoder()
	defer e.close()
	if e.scan([]byte(text)) != nil || !e.encode(c.types.Message(descriptor)) {
		return false
	}

	message := dynamicpb.NewMessage(descriptor)
	err := protojson.UnmarshalOptions{Resolver: c.resolver()}.Unmarshal([]byte(text), message)
	want, _ := proto.MarshalOptions{Deterministic: true}.Marshal(message)
	if err != nil || checkFloats(descriptor, e.tokens) != nil || !bytes.Equal(e.out, want) {
		t.Fatalf("%s as message %v of\n%s\n got %x\nwant %x, %v", text, indexes, s.Text, e.out, want, err)
	}
	return true
}

// compareLimit checks that a valid payload is refused just below its estimate, although the printer may skip that.
func compareLimit(t *testing.T, s *Schema, payload []byte, indexes []int) {
	t.Helper()
	types := s.codec.(*protobufCodec).types
	budget := protobufBudget{MaxJSONSize, types}
	budget.message(types.Message(assert.Must(s.Message(indexes))), payload, 0)

	estimate := MaxJSONSize - budget.left
	_, atEstimate := s.ToJSONWithin(payload, indexes, Plain, estimate)
	if _, below := s.ToJSONWithin(payload, indexes, Plain, estimate-1); atEstimate != nil || !errors.Is(below, errJSONLimit) {
		t.Fatalf("%x as message %v of\n%s\nhas %v at the limit %d, and %v below it", payload, indexes, s.Text, atEstimate, estimate, below)
	}
}

func TestSimProtobufJSONIsThatOfTheLibrary(t *testing.T) {
	var printed, refused, encoded int
	for seed := range seeds.All(t, 30, 10) {
		r := &randomProtobuf{Rand: rand.New(rand.NewPCG(seed, 0))}
		s := r.schema(t)
		for range 40 {
			r.oddness = oneOf(r, 0, 0.01, 0.05, 0.2)
			indexes := []int{r.IntN(3)}
			m := r.codec.types.Message(assert.Must(s.Message(indexes)))
			payload := r.payload(m, r.IntN(4))

			comparePrinted(t, s, payload, indexes, oneOf(r, Exact, hinted))
			text := comparePrinted(t, s, payload, indexes, oneOf(r, Plain, TaggedUnions))
			if text == nil {
				refused++
				continue
			}
			printed++
			compareLimit(t, s, payload, indexes)

			if compareEncoded(t, s, string(text), indexes) {
				encoded++
			}
			for range 4 {
				r.oddness = oneOf(r, 0, 0.02, 0.1)
				compareEncoded(t, s, r.changed(text), indexes)
			}
		}
	}

	t.Logf("%d payloads were refused and %d printed, of which the encoder took %d back", refused, printed, encoded)
	if !seeds.One() && (printed < refused || refused < printed/20 || encoded < printed*95/100) {
		t.Error("want mostly valid payloads, some invalid ones, and an encoder that takes nearly all of the printer's JSON")
	}
}

// Random documents would seldom have the one odd value that matters to a type.
func TestEachProtobufTypeReadsJSONAsTheLibraryDoes(t *testing.T) {
	types := slices.Concat(keyTypes, []string{"float", "double", "bytes", "E", "map<sint32, int32>", "repeated int32"})
	for _, name := range wellKnownTypes {
		types = append(types, "google.protobuf."+name)
	}

	for _, name := range slices.Compact(types) {
		s := parse(t, Protobuf, withWellKnownTypes(`syntax = "proto3"`)+`message M0 { `+name+` f = 1; } message M1 {}`)
		for _, value := range oddJSON {
			compareEncoded(t, s, `{"f":`+value+`}`, nil)
		}
	}
}

func delimited(number protowire.Number, content ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(content...))
}

func TestProtobufIsNestedAsDeeplyAsInTheLibrary(t *testing.T) {
	s := parse(t, Protobuf, message(`M m = 1; map<int32, M> entries = 2;`))
	for innermost, levels := range map[string]int{"": 0, "\x12\x00": 1, "\x12\x02\x12\x00": 2} {
		payload := []byte(innermost)
		for ; levels <= maxDepth; levels++ {
			if levels > maxDepth-4 {
				comparePrinted(t, s, payload, nil, Plain)
			}
			payload = delimited(1, payload)
		}

		_, err := s.ToJSON(payload, nil, Plain)
		expect(t, "one level more", err, errJSONLimit.Error())
	}
}

func TestRedefinedWellKnownTypesAreThoseOfTheLibrary(t *testing.T) {
	for _, c := range []struct{ definition, payload string }{
		{"Timestamp { int64 seconds = 1; int32 nanos = 2; }", "\x08\x01\x10\x01"},
		{"Timestamp { sint64 seconds = 1; int32 nanos = 2; }", "\x08\x01\x10\x01"},
		{"Timestamp { int32 nanos = 2; int64 seconds = 1; }", "\x08\x01\x10\x02\x18\x03"},
		{"Timestamp { string seconds = 1; }", "\x0a\x01x"},
		{"Int32Value { optional int32 value = 1; }", "\x08\x00"},
		{"Empty { int32 n = 1; }", "\x08\x01"},
	} {
		name, _, _ := strings.Cut(c.definition, " ")
		s := parse(t, Protobuf, `syntax = "proto3"; package google.protobuf; message M { `+name+` f = 1; } message `+c.definition)
		if text := comparePrinted(t, s, delimited(1, []byte(c.payload)), nil, hinted); text != nil {
			compareEncoded(t, s, string(text), nil)
		}
	}
}

// In protobuf.js, the full name of a type begins with a dot.
func TestTypeOfAnAnyMayBeginWithADot(t *testing.T) {
	s := parse(t, Protobuf, withWellKnownTypes(`syntax = "proto3"`)+`message M { google.protobuf.Any any = 1; int32 n = 2; }`)
	for _, url := range []string{".a.b.M", "type.googleapis.com/.a.b.M"} {
		payload := delimited(1, delimited(1, []byte(url)), delimited(2, []byte("\x10\x07")))
		text := comparePrinted(t, s, payload, nil, hinted)
		assert.Equal(t, "JSON", string(text), `{"any":{"@type":"`+url+`","n":7},"n":0}`)
		assert.Equal(t, "encoded without the library", compareEncoded(t, s, string(text), nil), true)
	}
	comparePrinted(t, s, delimited(1, delimited(1, []byte("..a.b.M"))), nil, hinted)
}

// The estimate sees each occurrence of an Any on its own, and so does not know the type of this content.
func TestAnyInTwoPartsCannotExceedTheLimit(t *testing.T) {
	s := parse(t, Protobuf, withWellKnownTypes(`syntax = "proto3"`)+
		`message M { google.protobuf.Any any = 1; repeated M list = 2; int32 `+strings.Repeat("n", 1000)+` = 3; }`)
	payload := append(delimited(1, delimited(1, []byte("a.b.M"))), delimited(1, delimited(2, bytes.Repeat(delimited(2), 1000)))...)
	if text, err := s.ToJSONWithin(payload, nil, Plain, 10_000); !errors.Is(err, errJSONLimit) {
		t.Errorf("got %d bytes and %v, want %v", len(text), err, errJSONLimit)
	}
}

// The race detector finds it if a search among the imports changes the compiled file.
func TestImportedTypesAreResolvedConcurrently(t *testing.T) {
	s := parse(t, Protobuf, withWellKnownTypes(`syntax = "proto3"`)+`message M { google.protobuf.Any any = 1; }`)
	var running sync.WaitGroup
	for range 4 {
		running.Go(func() {
			for range 100 {
				_, err := s.FromJSON([]byte(`{"any":{"@type":"google.protobuf.Int32Value","value":1e2}}`), nil)
				expect(t, "a rare notation in an Any", err, "")
			}
		})
	}
	running.Wait()
}
