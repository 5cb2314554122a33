// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/datatest"
)

func decimal(unscaled int64, scale int32) connect.Decimal {
	return connect.Decimal{Unscaled: big.NewInt(unscaled), Scale: scale}
}

// apply returns the value after a transform, in the form of datatest.PrintValue, or the error.
func apply(t *testing.T, settings string, d connect.Data) (connect.Data, string) {
	t.Helper()
	steps, err := NewChain(config(settings), true)
	if err != nil {
		t.Fatalf("%s: %v", settings, err)
	}
	r := connect.Record{Value: d}
	if _, err := steps[0].Apply(&r); err != nil {
		return d, err.Error()
	}
	return r.Value, datatest.PrintValue(r.Value.Value)
}

// The results are those of Java's narrowing conversions (JLS 5.1.3) and of its parse methods.
func TestCast(t *testing.T) {
	for _, c := range []struct {
		name     string
		value    any
		to, want string
	}{
		{"an integer wraps around", int64(300), "int8", "int8(44)"},
		{"a fraction is cut off", -2.9, "int32", "int32(-2)"},
		{"a large double saturates", 1e30, "int64", "int64(9223372036854775807)"},
		{"a small double saturates", -1e30, "int32", "int32(-2147483648)"},
		{"it saturates as an int32 first", 1e30, "int16", "int16(-1)"},
		{"not a number", math.NaN(), "int32", "int32(0)"},
		{"a decimal", decimal(-1299, 2), "int32", "int32(-12)"},
		{"an integer as a float", int32(2), "float32", "float32(4000000000000000)"},
		{"true", true, "int8", "int8(1)"},
		{"a number as a boolean", int64(2), "boolean", "boolean(true)"},
		{"a time", time.UnixMilli(1500), "int64", "int64(1500)"},
		{"text as a boolean", "TRUE", "boolean", "boolean(true)"},
		{"other text as a boolean", "yes", "boolean", "boolean(false)"},
		{"text with a sign", "+12", "int16", "int16(12)"},
		{"text does not wrap around", "300", "int8", "300 is out of the range of int8"},
		{"text with Java's suffix", " 1.5f ", "float64", "float64(3ff8000000000000)"},
		{"Go's name of infinity", "inf", "float32", `cannot cast "inf" to float32`},
		{"bytes", []byte("foo"), "string", "string(Zm9v)"},
	} {
		if _, got := apply(t, "Cast$Value;.spec="+c.to, connect.Data{Value: c.value}); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestTimestampConverter(t *testing.T) {
	at := time.UnixMilli(1714979289123) // It is 2024-05-06T07:08:09.123Z.
	for _, c := range []struct {
		name, settings string
		value          any
		want           string
	}{
		{"the date", "Date", at, "time(1714953600000)"},
		{"the time of day", "Time", at, "time(25689123)"},
		{"the date before 1970", "Date", int64(-1), "time(-86400000)"},
		{"to seconds", "unix;.unix.precision=seconds", at, "int64(1714979289)"},
		{"from microseconds", "Timestamp;.unix.precision=microseconds", int64(1714979289123456), "time(1714979289123)"},
		{"nanoseconds saturate", "unix;.unix.precision=nanoseconds", time.UnixMilli(1e13), "int64(9223372036854775807)"},
		{"from text with an offset", "Timestamp;.format=yyyy-MM-dd HH:mm Z", "1970-01-01 02:01 +0200", "time(60000)"},
		{"text needs a format", "Timestamp", "2024", "reading a time from a string needs the setting format"},
		{"no time", "unix", true, "expected a time as string, int64, Date, Time or Timestamp, found boolean"},
	} {
		if _, got := apply(t, "TimestampConverter$Value;.target.type="+c.settings, connect.Data{Value: c.value}); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestMaskField(t *testing.T) {
	for _, c := range []struct {
		value           any
		empty, replaced string // The replacement is 7.
	}{
		{"secret", "a=string()", "a=string(7)"},
		{int16(5), "a=int16(0)", "a=int16(7)"},
		{decimal(125, 2), "a=decimal(0)", "a=decimal(7)"},
		{true, "a=boolean(false)", "cannot mask a value of type boolean"},
		{time.UnixMilli(5), "a=time(0)", "cannot mask"},
		{[]any{"x"}, "a=array()", "cannot mask"},
		{map[string]any{"k": "x"}, "a=map()", "cannot mask"},
		{[]byte("x"), "cannot mask a value of type bytes", "cannot mask"},
	} {
		for settings, want := range map[string]string{"": c.empty, ";.replacement=7": c.replaced} {
			_, got := apply(t, "MaskField$Value;.fields=a"+settings, connect.Data{Value: map[string]any{"a": c.value}})
			if !strings.Contains(strings.Replace(got, "string(a)", "a", 1), want) {
				t.Errorf("%#v%s: got %s, want %s", c.value, settings, got, want)
			}
		}
	}
}

func TestSchemasOfResults(t *testing.T) {
	date := connect.Data{Schema: connect.DateSchema(), Value: time.UnixMilli(86_400_000)}
	text := connect.Data{Schema: &connect.Schema{Kind: connect.KindString, Optional: true, Default: "1"}}
	for _, c := range []struct {
		name, settings string
		given          connect.Data
		want           string
	}{
		{"a cast drops the logical type", "Cast$Value;.spec=int64", date, "int64(1) of int64(false,,0,,null)"},
		{"a null time stays optional", "TimestampConverter$Value;.target.type=unix", text, "null of int64(true,,0,,null)"},
		{"a name", "SetSchemaMetadata$Value;.schema.name=N", text, "null of string(true,N,0,,string(1))"},
		{"a version", "SetSchemaMetadata$Value;.schema.version=4", order(t, true).Value, " of struct(false,,4,,null,a:int64"},
	} {
		d, _ := apply(t, c.settings, c.given)
		if got := datatest.Print(d); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
