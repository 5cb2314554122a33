// SPDX-License-Identifier: Apache-2.0

// This file has the values whose bytes are pinned. It also compiles in earlier releases, which have recorded their bytes with it.
// testdata/README.md says how. Never change a value: add another one.

package registry_test

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"gregor/streams"
	"gregor/streams/registry"
)

// Day replaces all methods of time.Time but AppendText.
type Day struct{ time.Time }

func (d Day) MarshalText() ([]byte, error) { return []byte(d.Format(time.DateOnly)), nil }
func (d Day) MarshalJSON() ([]byte, error) { return json.Marshal(d.Format(time.DateOnly)) }
func (d *Day) UnmarshalJSON(b []byte) error {
	return d.UnmarshalText([]byte(strings.Trim(string(b), `"`)))
}

func (d *Day) UnmarshalText(b []byte) (err error) {
	d.Time, err = time.Parse(time.DateOnly, string(b))
	return err
}

// Host has one text for both forms of an IPv4 address.
type Host struct{ netip.Addr }

func (h Host) MarshalText() ([]byte, error) { return h.Unmap().MarshalText() }

// Peer inherits the text of Host.
type Peer struct{ Host }

// Bracketed replaces AppendText, and inherits MarshalText.
type Bracketed struct{ netip.Addr }

func (a Bracketed) AppendText(b []byte) ([]byte, error) { return fmt.Appendf(b, "[%v]", a.Addr), nil }
func (a *Bracketed) UnmarshalText(b []byte) error {
	return a.Addr.UnmarshalText([]byte(strings.Trim(string(b), "[]")))
}

// Gateway embeds a pointer, and has a text for nil.
type Gateway struct{ *netip.Addr }

func (g Gateway) MarshalText() ([]byte, error) { return fmt.Append(nil, "via ", g.Addr), nil }

func (g *Gateway) UnmarshalText(b []byte) error {
	if string(b) == "via <nil>" {
		return nil
	}
	g.Addr = new(netip.Addr)
	return g.Addr.UnmarshalText([]byte(strings.TrimPrefix(string(b), "via ")))
}

// Level is a number with a text.
type Level int64

func (l Level) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "L%d", l), nil }

func (l *Level) UnmarshalText(b []byte) error {
	n, err := strconv.Atoi(strings.TrimPrefix(string(b), "L"))
	*l = Level(n)
	return err
}

// Colour has only the method that Go 1.26 did not call.
type Colour int

func (c Colour) AppendText(b []byte) ([]byte, error) { return fmt.Appendf(b, "colour %d", c), nil }

//nolint:govet,staticcheck // Some tags are wrong on purpose.
type (
	Reading struct {
		Total float64 `json:"°C"`
		Unit  string  `json:"unit,omitempty"`
		Next  *Reading
	}
	Words struct {
		Thai   int `json:"ยอดเงิน"`
		Hindi  int `json:"राशि"`
		Tamil  int `json:"தொகை,string"`
		Quoted int `json:"it's"`
		Plain  int `json:"größe"`
		Dash   int `json:"-,"`
		Left   int `json:"-"`
	}
	point struct {
		X int `json:"→"`
		Y int
	}
	Promoted struct {
		point
		*Words
		Z int
	}
	Labelled struct {
		Reading `json:"€"`
	}
	Formatted struct {
		At   time.Time `json:"at,format:unix"`
		Data []byte    `json:",format:hex"`
	}
	Embedding struct {
		Inner struct{ A, B int } `json:",embed"`
		C     int
	}
	Open struct {
		A    int
		Rest map[string]int `json:",embed"`
	}
	Name     struct{ Name string }
	SameName struct {
		Name Name `json:",embed"`
	}
	Spaced struct {
		A int `json:"a,omitempty "`
		B int `json:"b, omitempty"`
		C int `json:"c,omitzero "`
	}
	SpacedString struct {
		N int `json:"n,string "`
	}
	Amount struct{ json.Number }
)

type (
	box[T any] struct {
		V T `avro:"v"`
	}
	View struct {
		ID   int64  `avro:"id"`
		Page string `avro:"page"`
	}
	Derived struct {
		ID     int32             `avro:"id"`
		Note   *string           `avro:"note"`
		At     time.Time         `avro:"at"`
		Tags   []string          `avro:"tags"`
		Counts map[string]uint32 `avro:"counts"`
		Hash   [4]byte           `avro:"hash"`
		Age    int               `avro:"age,default=18"`
		View   View              `avro:"view"`
		Again  *View             `avro:"again"`
	}
	levels struct {
		Levels []Level `avro:"levels"`
	}
	Tree struct {
		levels
		Own     Level            `avro:"own,omitzero"`
		ByName  map[string]Level `avro:"by_name"`
		Smaller *Tree            `avro:"smaller"`
	}
)

const treeSchema = `{"type":"record","name":"Tree","namespace":"a.b","fields":[
	{"name":"levels","type":{"type":"array","items":["long","string"]}}, {"name":"own","type":["null","long","string"],"default":null},
	{"name":"by_name","type":["null",{"type":"map","values":["long","string"]}]}, {"name":"smaller","type":["null","Tree"]}]}`

// pinned is a value with its serde.
type pinned interface {
	name() string
	written() string
}

type pinnedValue[T any] struct {
	label string
	serde streams.Serde[T]
	value T
}

func pin[T any](label string, s streams.Serde[T], v T) pinned {
	if unbound, ok := s.(streams.TopicSerde[T]); ok {
		s = unbound.At("t", true)
	}
	return pinnedValue[T]{label, s, v}
}

func pinDefault[T any](label string, v T) pinned { return pin(label, streams.Default[T](), v) }

// pinAvro pins a record with one field.
func pinAvro[T any](r *registry.Registry, label, fieldType string, v T) pinned {
	schema := `{"type":"record","name":"R","fields":[{"name":"v","type":` + fieldType + `}]}`
	return pin("Avro, "+label, registry.Avro[box[T]](r, schema), box[T]{v})
}

func (p pinnedValue[T]) name() string    { return p.label }
func (p pinnedValue[T]) written() string { return writtenBy(p.serde, p.value) }

const refused = "refused"

func writtenBy[T any](s streams.Serde[T], v T) (text string) {
	defer func() {
		if recover() != nil {
			text = refused
		}
	}()
	b, err := s.Append(nil, v)
	if err != nil {
		return refused
	}
	return string(b)
}

// hashingRegistry gives each schema a hash of its text as its id, so that the bytes also pin the text.
func hashingRegistry(t *testing.T) *registry.Registry {
	var schemas sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if known, ok := schemas.Load(path.Base(r.URL.Path)); ok {
			w.Write(known.([]byte))
			return
		}
		body, _ := io.ReadAll(r.Body)
		var request struct{ Schema string }
		json.Unmarshal(body, &request)
		id := crc32.ChecksumIEEE([]byte(request.Schema)) >> 1
		schemas.Store(fmt.Sprint(id), body)
		fmt.Fprintf(w, `{"id":%d,"version":1}`, id)
	}))
	t.Cleanup(server.Close)
	r, err := registry.New(registry.Config{URLs: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func pinnedValues(r *registry.Registry) []pinned {
	const (
		separators = "a\u2028b\u2029"
		text       = "<&>\"\\/\b\f\n\x00\x7f é😀\ufffd" + separators
		date       = `{"type":"int","logicalType":"date"}`
		instant    = `{"type":"long","logicalType":"timestamp-millis"}`
		decimal    = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`
		enum       = `{"type":"enum","name":"E","symbols":["L1","L2"]}`
		twoRecords = `[{"type":"record","name":"Base","fields":[{"name":"id","type":"long"}]},
			{"type":"record","name":"View","fields":[{"name":"id","type":"long"},{"name":"page","type":"string"}]}]`
	)
	type id string
	day, at := time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC), time.Date(2027, 1, 8, 9, 30, 1, 5_000_000, time.UTC)
	mapped := netip.MustParseAddr("::ffff:192.0.2.7")
	window := streams.Windowed[Host]{Key: Host{mapped}, Start: day, End: day.Add(time.Hour)}
	reading := Reading{Total: 21.5, Next: &Reading{Total: 3, Unit: "C"}}
	message, _ := structpb.NewStruct(map[string]any{"b": 1.5, "a": []any{nil, true}, "c": text})

	return []pinned{
		pinDefault("string", text+"\xff"), pinDefault("bytes", []byte{0, 0xff}), pinDefault("bool", true),
		pinDefault("named", new(id("x"))),
		pinDefault("int", -2), pinDefault("int8", int8(-2)), pinDefault("int16", int16(-2)), pinDefault("int32", int32(-2)),
		pinDefault("uint64", uint64(math.MaxUint64)), pinDefault("float32", float32(0.1)), pinDefault("float64", math.Copysign(0, -1)),
		pinDefault("a number with a text", Level(2)),
		pin("a window", streams.WindowedSerde(streams.Default[Host](), streams.Tumbling(time.Hour)), window),
		pin("a session", streams.WindowedSerde(streams.Default[Host](), streams.Sessions(time.Hour)), window),

		pin("JSON, a string", streams.JSON[string](), text),
		pinDefault("JSON, floats", []float64{1e21, 1e20, 1e-7, 0.1, math.Copysign(0, -1), math.MaxFloat64, 5e-324}),
		pinDefault("JSON, small floats", []float32{0.1, 1e21, 1e-7, math.MaxFloat32}),
		pinDefault("JSON, not a number", []float64{math.NaN()}),
		pinDefault("JSON, empty values", struct {
			Nil, Empty []int
			Map        map[string]int
			Bytes      []byte
			Array      [2]byte
			Duration   time.Duration
			Pointer    *int      `json:",omitempty"`
			Time       time.Time `json:",omitzero"`
			Quoted     string    `json:",string"`
		}{Empty: []int{}, Bytes: []byte{0xfb}, Duration: time.Second, Quoted: "<a>"}),
		pinDefault("JSON, the order of names", map[string]int{"b": 1, "B": 2, "😀": 3, "\uffff": 4, "": 5, separators: 6}),
		pinDefault("JSON, the order of numbers", map[int]bool{10: true, 9: true, -1: true}),
		pinDefault("JSON, interfaces", []any{nil, 1.5, json.Number("9007199254740993"), map[string]any{"b": "", "a": true}}),
		pinDefault("JSON, times", []time.Time{{}, at, at.In(time.FixedZone("", 19800))}),
		pinDefault("JSON, types of Go's library", struct {
			IP     net.IP
			Addr   netip.Addr
			Prefix netip.Prefix
			Int    big.Int
			Rat    *big.Rat
			Levels map[Level]Level
		}{net.IPv4(192, 0, 2, 7), mapped, netip.MustParsePrefix("10.0.0.0/8"), *big.NewInt(-7), big.NewRat(1, 3), map[Level]Level{1: 2}}),
		pinDefault("JSON, raw", box[json.RawMessage]{json.RawMessage(`{ "b" : "\u00e9\/<", "a": 1.0E2 }`)}),
		pinDefault("JSON, raw separators", struct {
			Raw  json.RawMessage
			Text string
		}{json.RawMessage(`"` + separators + `\u2028"`), separators}),

		pinDefault("JSON, a symbol as a name", reading),
		pinDefault("JSON, words as names", Words{Thai: 1, Hindi: 2, Tamil: 3, Quoted: 4, Plain: 5, Dash: 6}),
		pinDefault("JSON, names in a map", map[string][]Reading{"a": {reading}}),
		pinDefault("JSON, names in an interface", []any{reading, Formatted{At: at}}),
		pinDefault("JSON, promoted names", Promoted{point{1, 2}, &Words{Thai: 3}, 4}),
		pinDefault("JSON, promoted names behind nil", Promoted{point{1, 2}, nil, 4}),
		pinDefault("JSON, an embedded struct with a symbol as its name", Labelled{reading}),
		pinDefault("JSON, format", Formatted{at, []byte{1}}),
		pinDefault("JSON, embed", Embedding{struct{ A, B int }{1, 2}, 3}),
		pinDefault("JSON, embed with a map", Open{1, map[string]int{"x": 2}}),
		pinDefault("JSON, embed with the same name", SameName{Name{"x"}}),
		pinDefault("JSON, a space after omitempty", Spaced{}),
		pinDefault("JSON, a space after string", SpacedString{7}),
		pinDefault("JSON, an embedded json.Number", Amount{"1.50"}),

		pinDefault("JSON, a day", Day{day}),
		pinDefault("JSON, a map by days", map[Day]int{{day}: 3, {day.AddDate(0, 0, -1)}: 4}),
		pinDefault("JSON, a host", box[Host]{Host{mapped}}),
		pinDefault("JSON, a host in an interface", []any{Host{mapped}, &Host{mapped}}),
		pinDefault("JSON, an inherited host", map[Peer]Peer{{Host{mapped}}: {Host{mapped}}}),
		pinDefault("JSON, an inherited MarshalText", Bracketed{mapped}),
		pinDefault("JSON, an embedded pointer", Gateway{&mapped}),
		pinDefault("JSON, an embedded nil", Gateway{}),
		pinDefault("JSON, only AppendText", []Colour{1}),

		pin("JSON Schema, a string", registry.JSON[box[string]](r, `{}`), box[string]{text}),
		pin("JSON Schema, raw separators", registry.JSON[json.RawMessage](r, `{}`), json.RawMessage(`"<`+separators+`"`)),
		pin("JSON Schema, a symbol as a name", registry.JSON[Reading](r, `{}`), reading),
		pin("JSON Schema, a map by days", registry.JSON[map[Day]Host](r, `{}`), map[Day]Host{{day}: {mapped}}),

		pin("Protobuf, maps and oneofs", registry.Proto[*structpb.Struct](r), message),
		pin("Protobuf, a time", registry.Proto[*timestamppb.Timestamp](r), timestamppb.New(at)),
		pin("Protobuf, a later message", registry.Proto[*wrapperspb.Int32Value](r), wrapperspb.Int32(-1)),

		pin("Avro, bytes", registry.Avro[[]byte](r, `"bytes"`), []byte("abc")),
		pin("Avro, a derived schema", registry.Avro[View](r, ""), View{1, "a"}),
		pin("Avro, a derived schema with all kinds", registry.Avro[Derived](r, ""),
			Derived{ID: -1, At: at, Tags: []string{"a"}, Counts: map[string]uint32{"a": 1}, Again: &View{1, "a"}}),
		pin("Avro, unions at every place", registry.Avro[Tree](r, treeSchema),
			Tree{levels{[]Level{1, 2}}, 0, map[string]Level{"a": 3}, &Tree{levels: levels{[]Level{4}}, Own: 5}}),
		pinAvro(r, "a decimal", decimal, big.NewRat(-1250, 100)),
		pinAvro(r, "a host as a string", `"string"`, Host{mapped}),
		pinAvro(r, "an optional string", `["null","string"]`, new("a")),
		pinAvro(r, "null", `["string","null","long"]`, (*string)(nil)),
		pinAvro(r, "int or long", `["int","long"]`, 5),
		pinAvro(r, "int or double", `["int","double"]`, 1<<40),
		pinAvro(r, "a number with a text", `["long","string"]`, Level(2)),
		pinAvro(r, "an enum or a string", `[`+enum+`,"string"]`, "L1"),
		pinAvro(r, "bytes or an enum", `["bytes",`+enum+`]`, "L1"),
		pinAvro(r, "a date or a timestamp", `[`+date+`,`+instant+`]`, day),
		pinAvro(r, "a date or a timestamp in an interface", `["null",`+date+`,`+instant+`]`, any(day)),
		pinAvro(r, "a string or a timestamp", `["string",`+instant+`]`, at),
		pinAvro(r, "a long or a time", `["long",{"type":"int","logicalType":"time-millis"}]`, time.Second),
		pinAvro(r, "a string or a decimal", `["string",`+decimal+`]`, big.NewRat(1, 2)),
		pinAvro(r, "bytes or a fixed", `["bytes",{"type":"fixed","name":"F","size":2}]`, [2]byte{1, 2}),
		pinAvro(r, "two records and a struct", twoRecords, View{1, ""}),
		pinAvro(r, "two records and a map", twoRecords, map[string]any{"id": int64(1), "page": "a"}),
		pinAvro(r, "a tagged value", `["int","long"]`, any(map[string]any{"int": 5})),
	}
}

func pinnedText(values []pinned) string {
	var text strings.Builder
	for _, v := range values {
		fmt.Fprintf(&text, "%s\t%q\n", v.name(), v.written())
	}
	return text.String()
}

// A recording can pin bytes only if the next recording is the same. RECORD_BYTES names a file that keeps it.
func TestRecordPinnedBytes(t *testing.T) {
	text := pinnedText(pinnedValues(hashingRegistry(t)))
	if again := pinnedText(pinnedValues(hashingRegistry(t))); again != text {
		t.Fatalf("two recordings differ:\n%s\n%s", text, again)
	}

	file := os.Getenv("RECORD_BYTES")
	if file == "" {
		return
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
