// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"gregor/internal/base/jsontext"
	"gregor/internal/schema/protobuf"
)

// randomProtobuf makes schemas with all features of the three syntaxes, and payloads and JSON that no producer would write.
type randomProtobuf struct {
	*rand.Rand
	syntax string
	codec  *protobufCodec
	// oddness is the chance of each irregularity in the payload or the JSON in progress.
	oddness float64
}

func oneOf[T any](r *randomProtobuf, choices ...T) T { return choices[r.IntN(len(choices))] }

func (r *randomProtobuf) odd() bool { return r.Float64() < r.oddness }

var (
	keyTypes       = strings.Fields("string int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string")
	wellKnownTypes = strings.Fields("Any Any Any Timestamp Duration FieldMask Empty Struct Value ListValue NullValue " +
		"BoolValue BytesValue DoubleValue FloatValue Int32Value Int64Value StringValue UInt32Value UInt64Value")
)

func (r *randomProtobuf) typeName() string {
	return oneOf(r, oneOf(r, keyTypes...), oneOf(r, "float", "double", "bytes", "E"), oneOf(r, "M0", "M1", "M2"),
		"google.protobuf."+oneOf(r, wellKnownTypes...))
}

// withWellKnownTypes returns the beginning of a file in the package a.b, with the enum E.
func withWellKnownTypes(syntax string) string {
	text := syntax + `; package a.b; enum E { option allow_alias = true; ZERO = 0; ONE = 1; UNO = 1; LEAST = -2147483648; }`
	for file := range strings.FieldsSeq("any timestamp duration field_mask empty struct wrappers") {
		text += fmt.Sprintf(`import "google/protobuf/%s.proto";`, file)
	}
	return text
}

func (r *randomProtobuf) schema(t testing.TB) *Schema {
	r.syntax = oneOf(r, `syntax = "proto2"`, `syntax = "proto3"`, `edition = "2023"`)
	text := withWellKnownTypes(r.syntax)

	body := ""
	for i := range 3 {
		// Messages with the same fields can be taken for each other.
		if i == 0 || r.IntN(3) > 0 {
			body = r.body()
		}
		text += fmt.Sprintf("\nmessage M%d { %s }", i, body)
		if !strings.Contains(r.syntax, "proto3") {
			label := oneOf(r, "repeated", r.optionalLabel())
			text += fmt.Sprintf("extend M%d { %s %s z%[1]d = 100; repeated %[4]s y%[1]d = 101; }", i, label, r.typeName(), r.typeName())
		}
	}

	s := parse(t, Protobuf, text)
	r.codec = s.codec.(*protobufCodec)
	return s
}

func (r *randomProtobuf) optionalLabel() string {
	if strings.Contains(r.syntax, "proto2") {
		return "optional"
	}
	return ""
}

func (r *randomProtobuf) body() (text string) {
	numbers := []int{1, 2, 3, 4, 5, 6, 7, 15, 16, 99, 2048, int(protowire.MaxValidNumber)}
	r.Shuffle(len(numbers), func(i, j int) { numbers[i], numbers[j] = numbers[j], numbers[i] })
	for numbers = numbers[:r.IntN(len(numbers))]; len(numbers) > 0; numbers = numbers[1:] {
		switch n := numbers[0]; {
		case len(numbers) > 1 && r.IntN(6) == 0:
			numbers = numbers[1:]
			text += fmt.Sprintf("oneof o%d { %s f_%[1]d = %[1]d; %[3]s f_%[4]d = %[4]d; } ", n, r.typeName(), r.typeName(), numbers[0])
		case r.IntN(6) == 0:
			text += fmt.Sprintf("map<%s, %s> f_%d = %[3]d; ", oneOf(r, keyTypes...), r.typeName(), n)
		case strings.Contains(r.syntax, "proto2") && r.IntN(8) == 0:
			text += fmt.Sprintf("%s group G%d = %[2]d { optional %s inner = 1; } ", oneOf(r, "optional", "repeated"), n, r.typeName())
		default:
			text += r.declaration(n)
		}
	}
	if !strings.Contains(r.syntax, "proto3") {
		text += "extensions 100 to 110;"
	}
	return text
}

func (r *randomProtobuf) declaration(number int) string {
	name, label := r.typeName(), oneOf(r, "repeated", r.optionalLabel(), r.optionalLabel())
	isMessage := name[0] == 'M' || (name[0] == 'g' && name != "google.protobuf.NullValue")
	isNumber := !isMessage && name != "string" && name != "bytes"
	isEdition := strings.Contains(r.syntax, "edition")

	var options []string
	switch {
	case r.IntN(2) == 0:
	case isEdition && isMessage:
		options = append(options, "features.message_encoding = DELIMITED")
	case isEdition && label == "repeated" && isNumber:
		options = append(options, "features.repeated_field_encoding = EXPANDED")
	case isEdition && label == "":
		options = append(options, "features.field_presence = "+oneOf(r, "IMPLICIT", "IMPLICIT", "LEGACY_REQUIRED"))
	case label == "repeated" && isNumber:
		options = append(options, "packed = "+oneOf(r, "true", "false"))
	case label == "optional" && name[0] != 'M' && r.IntN(3) == 0:
		label = "required"
	case label == "":
		label = "optional"
	}
	if r.IntN(6) == 0 {
		options = append(options, fmt.Sprintf(`json_name = "%s%d"`, oneOf(r, "other", `é\"\x1f`), number))
	}

	text := fmt.Sprintf("%s %s f_%d = %[3]d", label, name, number)
	if options != nil {
		text += " [" + strings.Join(options, ", ") + "]"
	}
	return text + "; "
}

// payload returns a message that nests at most levels more.
func (r *randomProtobuf) payload(m *protobuf.Message, levels int) []byte {
	if b := r.wellKnown(m, levels); b != nil && !r.odd() {
		return b
	}

	var fields [][]byte
	oneofs := map[int]bool{}
	for _, f := range m.Fields {
		count := r.IntN(2)
		switch {
		case f.IsRequired || m.Descriptor.IsMapEntry():
			count = 1
		case (f.Message != nil && levels <= 0) || oneofs[f.Oneof]:
			count = 0
		case f.IsRepeated:
			count = r.IntN(4)
		}
		if r.odd() && levels > 0 {
			count = r.IntN(3)
		}
		oneofs[f.Oneof] = f.Oneof >= 0 && (count > 0 || oneofs[f.Oneof])

		for range count {
			fields = append(fields, r.field(f, levels))
		}
	}
	for r.odd() {
		number := oneOf[protowire.Number](r, 1, 2, 3, 50, 105, protowire.MaxValidNumber+1)
		fields = append(fields, oneOf(r,
			protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), 1),
			protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), "\x08\x01"),
			protowire.AppendTag(protowire.AppendTag(nil, number, protowire.StartGroupType), number, protowire.EndGroupType)))
	}

	r.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
	b := slices.Concat(fields...)
	if len(b) > 0 && r.odd() && r.IntN(4) == 0 {
		b[r.IntN(len(b))] = byte(r.Uint32())
	}
	return b
}

// wellKnown returns a valid value of a type that would hardly get one by chance, and nil for other types.
func (r *randomProtobuf) wellKnown(m *protobuf.Message, levels int) []byte {
	text := func(number protowire.Number, content string) []byte {
		return protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content)
	}
	moment := func(seconds, nanos int64) []byte {
		return protowire.AppendVarint(append(protowire.AppendVarint([]byte{0x08}, uint64(seconds)), 0x10), uint64(nanos))
	}

	nanos := oneOf(r, 0, 1, 1000, 120_000_000, 999_999_999, r.Int64N(1e9))
	switch m.Form {
	case protobuf.Any:
		name := oneOf(r, "a.b.M0", "a.b.M1", "google.protobuf."+oneOf(r, wellKnownTypes...))
		if inner := r.codec.types.Packed([]byte(name)); inner != nil && levels > 0 {
			return append(text(1, oneOf(r, "", "/", "type.googleapis.com/")+name), text(2, string(r.payload(inner, levels-1)))...)
		}
		return []byte{}
	case protobuf.Timestamp:
		return moment(oneOf(r, 0, -1, -62135596800, 253402300799, r.Int64N(2e9)), nanos)
	case protobuf.Duration:
		sign := oneOf[int64](r, 1, -1)
		return moment(sign*oneOf(r, 0, 315576000000, r.Int64N(1000)), sign*nanos)
	case protobuf.FieldMask:
		return append(text(1, "a.the_day"), text(1, "b")...)
	case protobuf.Dynamic:
		return r.field(m.Fields[r.IntN(4+2*min(max(levels, 0), 1))], levels)
	}
	return nil
}

func (r *randomProtobuf) field(f *protobuf.Field, levels int) []byte {
	if f.CanPack() && r.IntN(2) == 0 {
		var numbers []byte
		for range r.IntN(4) {
			numbers = f.AppendBits(numbers, r.bits(f))
		}
		return protowire.AppendBytes(protowire.AppendTag(nil, f.Number, protowire.BytesType), numbers)
	}

	b := protowire.AppendTag(nil, f.Number, f.WireType)
	switch {
	case f.Kind == protoreflect.GroupKind:
		return protowire.AppendTag(append(b, r.payload(f.Message, levels-1)...), f.Number, protowire.EndGroupType)
	case f.Message != nil:
		return protowire.AppendBytes(b, r.payload(f.Message, levels-1))
	case f.WireType != protowire.BytesType:
		return f.AppendBits(b, r.bits(f))
	case f.Kind == protoreflect.BytesKind || r.odd():
		return protowire.AppendString(b, oneOf(r, "", "\xff", "\xfb\xef\xbe\xff", "a\xed\xa0\x80"))
	}
	return protowire.AppendString(b, oneOf(r, "", "a", "b", "NaN", `\u001F"/<&`, "é\u2028\ufffd😀\x7f", string(rune(r.IntN(0x30))),
		strings.Repeat("long", r.IntN(50))))
}

func (r *randomProtobuf) bits(f *protobuf.Field) uint64 {
	amount := float64(r.IntN(1e5)) / 100
	number := oneOf(r, 0, math.Copysign(0, -1), 1e-6, 1e-7, 1e-10, 1e21, 0.1, math.NaN(), math.Inf(1), math.Inf(-1), amount)
	switch {
	case r.IntN(3) == 0:
		return r.Uint64() >> r.IntN(64)
	case f.Kind == protoreflect.FloatKind:
		return uint64(math.Float32bits(float32(number))) - oneOf[uint64](r, 0, 0, 1)
	case f.Kind == protoreflect.DoubleKind:
		return math.Float64bits(number) - oneOf[uint64](r, 0, 0, 1)
	}
	return oneOf[uint64](r, 0, 1, 2, 1<<31, 1<<32-1, 1<<32, 1<<63, math.MaxUint64)
}

var oddJSON = strings.Fields(`null true 0 -0 1 -1 1.0 10.00 1.5 1e2 1E-2 100e-2 1e-60 1e-400 1e39 1e400 2147483648 4294967296 -2147483649
	18446744073709551615 18446744073709551616 "" "1" "-0" "01" "+1" "1." "1.0" "\u00201" "1\n" "1e2" "0x1" "1_0" "1e-400" "NaN" "nan" "Inf"
	"-Infinity" "true" "ONE" "UNO" "NULL_VALUE" "YQ" "YQ=" "YQ==" "-_8" "+/8=" "+_8=" "YQ\n==" "YWJj\r\n" "\ud800" "\ud83d\ude00" "\ufffd"
	"1.5s" "-.5s" "1.0000000001s" "315576000001s" "2026-12-26T15:04:05+01:00" "2026-12-26T5:04:05,5Z" "2026-12-26T15:04:05.1234567891Z"
	"0000-12-31T23:59:59Z" "theDay,b" "a_b" "a.b.M1" "a.b.E" [] [null] [1] [[]] {} {"value":{}} {"1":1,"01":2} {"@type":"a.b.M0"}
	{"@type":"google.protobuf.Empty","value":{}} {"@type":"google.protobuf.Value"} {"@type":"google.protobuf.Int32Value","value":0}`)

// changed returns JSON with its members in another order, and with some values and members replaced, added or left out.
func (r *randomProtobuf) changed(text []byte) string {
	switch {
	case r.odd():
		return oneOf(r, oddJSON...)
	case text[0] != '{' && text[0] != '[':
		if r.odd() && !strings.Contains(string(text), `\`) {
			return oneOf(r, `"`+strings.Trim(string(text), `"`)+`"`, strings.Trim(string(text), `"`))
		}
		return string(text)
	}

	var items []string
	for name, value := range jsontext.Items(text) {
		for copies := 1; copies > 0; copies-- {
			prefix := ""
			if name != nil {
				prefix = string(name) + ": "
			}
			if name != nil && r.odd() {
				prefix = oneOf(r, `"f_1"`, `"f1"`, `"f_2"`, `"F3"`, `"g1"`, `"@type"`, `"value"`, `"+1"`, `"[a.b.z0]"`, `"z0"`) + ":"
			}
			if r.odd() {
				copies++
			}
			if !r.odd() {
				items = append(items, prefix+r.changed(value))
			}
		}
	}
	r.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return string(text[0]) + strings.Join(items, ",\n") + string(text[len(text)-1])
}
