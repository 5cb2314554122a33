// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
	"gregor/internal/service/connect/expr"
)

func filterOf(t *testing.T, d *Decoder, key, text string) *Filter {
	t.Helper()
	f, err := NewFilter(d, key, text)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

var formatCases = []struct {
	format    Format
	raw, want string // want is "" if it is refused
}{
	{Auto, "\ufeff {\"a\": 1.10}\r\n", `{"a": 1.10}`}, {Auto, "\"\xff\"", "22ff22"}, {Hex, "a", "61"},
	{Integer, "\xff\xfe", "-2"}, {Integer, "abc", ""},
	{CBOR, "\x3b\xff\xff\xff\xff\xff\xff\xff\xff", "-18446744073709551616"}, {CBOR, "\xc2\x49\x01\x00\x00\x00\x00\x00\x00\x00\x00", "18446744073709551616"},
	{CBOR, "\x84\xf9\xc4\x00\xf9\x7b\xff\xf9\x00\x01\xf9\x7c\x00", `[-4,65504,5.960464477539063e-8,"+Inf"]`},
	{CBOR, "\xbf\x01\x9f\xf5\xf6\x40\xff\x7f\x61a\x61b\xff\xc1\x02\xff", `{"1":[true,null,""],"ab":2}`},
	{CBOR, "\x9b\x7f\xff\xff\xff\xff\xff\xff\xff", ""}, {CBOR, strings.Repeat("\xc1", 200) + "\x00", ""}, {CBOR, "\x01\x01", ""},
	{CBOR, strings.Repeat("\xa1", 90) + strings.Repeat("\x60", 91), ""},
	{MessagePack, "\x82\xa1b\xff\xd9\x01a\xdc\x00\x03\xd1\xff\x00\xc3\xca\x3f\x8c\xcc\xcd", `{"b":-1,"a":[-256,true,1.1]}`},
	{MessagePack, "\xd6\xff\x00\x00\x00\x01", `"1970-01-01T00:00:01Z"`}, {MessagePack, "\xdf\xff\xff\xff\xff", ""},
	{XML, `<o id="1"><l>a</l><n/><l>&lt;</l></o>`, `{"o":{"@id":"1","l":["a","<"],"n":""}}`},
	{XML, "<?xml version='1.0' encoding='ISO-8859-1'?><a>\xe9</a>", `{"a":"é"}`}, {XML, "\xff\xfe<\x00a\x00/\x00>\x00", `{"a":""}`},
	{XML, `<!DOCTYPE a [<!ENTITY e "x">]><a>&e;</a>`, ""}, {XML, strings.Repeat("<a>", 200) + strings.Repeat("</a>", 200), ""}, {XML, "text", ""},
}

func TestFormats(t *testing.T) {
	for _, c := range formatCases {
		d := (&Decoder{ValueFormat: c.format}).Value(&kgo.Record{Value: []byte(c.raw)})
		if (d.Problem != nil) != (c.want == "") || (c.want != "" && d.String() != c.want) {
			t.Errorf("%s %q: got %s, %v; want %s", c.format, c.raw, d, d.Problem, c.want)
		}
	}
}

func TestFilter(t *testing.T) {
	r := &kgo.Record{
		Key: []byte("\xca\xfe"), Headers: []kgo.RecordHeader{{Key: "Region", Value: []byte("eu")}},
		Value: []byte(`{ "s" : "}\"", "id":9007199254740993, "a":{"b":[1,{"c":1.50}], "n\u0061me":"M\u00fcller ÉCOLE"} }`),
	}
	for text, want := range map[string]bool{
		"value.id == 9007199254740993": true, "value.id == 9007199254740992": false, `value.a.b[1].c > 1 && value.a.name contains "ü"`: true,
		`headers.Region == "eu"`: true, "müller école region cafe": true, "müller absent": false,
		"regioneu": false, "offset > 0": false, " ": true,
	} {
		if filterOf(t, &Decoder{}, "CAFE", text).Match(r) != want || filterOf(t, &Decoder{}, "ca", text).Match(r) {
			t.Errorf("%s: want %v", text, want)
		}
	}
	if got := filterOf(t, &Decoder{}, "", "value.a.b[1].c > value.x").Cells(r); !slices.Equal(got, []string{"1.50", ""}) {
		t.Errorf("cells: %q", got)
	}
}

func TestFilterKeepsNothingOfEarlierRecords(t *testing.T) {
	f := filterOf(t, &Decoder{}, "", `value.a.b == 1 || headers.h == "1"`)
	for _, value := range []string{
		`{"a":{}}`, `{}`, `{"a":{"b":1},"a":{}}`, `{"a":{"b":1}`, `{"a":{"b":1}}x`, "{\"a\":{\"b\":1},\"\xff\":0}", "",
	} {
		if !f.Match(&kgo.Record{Value: []byte(`{"a":{"b":1}}`), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}}}) {
			t.Fatal("the record that meets the condition does not match")
		}
		if f.Match(&kgo.Record{Value: []byte(value)}) {
			t.Errorf("%q matches after a record that did", value)
		}
	}
}

func TestMask(t *testing.T) {
	mask, _ := ParseMask("card, address.*,pin_code")
	for value, want := range map[string]string{
		`{"card":1,"C\u0061rd":{"a":1},"cards":2,"x":[{"card":3},{}]}`: `{"card":"#","C\u0061rd":"#","cards":2,"x":[{"card":"#"},{}]}`,
		`{"address":{"city":"a"},"b":{"address":"c"},"card.n":1}`:      `{"address":{"city":"#"},"b":{"address":"#"},"card.n":"#"}`,
		`{"after":"{\"card\":1}"}`:                                     `{"after":"#"}`,
		`{"card":1`:                                                    "#",
		"4111":                                                         "#",
		`{"pinCode":1}`:                                                `{"pinCode":"#"}`,
		"\xff":                                                         "#",
	} {
		got := (&Decoder{Mask: mask, ValueFormat: Hex}).Value(&kgo.Record{Value: []byte(value)}).String()
		if want := strings.ReplaceAll(want, "#", hidden); got != want {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
	for _, list := range []string{" , ", "$.card", "a[0].b", "a;b", "a b", ".card"} {
		if _, err := ParseMask(list); err == nil {
			t.Errorf("%q was accepted", list)
		}
	}
}

// FuzzRecord checks that decoding and masking give valid JSON, and that JSON Lines keeps all bytes.
func FuzzRecord(f *testing.F) {
	for _, c := range formatCases {
		f.Add([]byte(c.raw))
		f.Add([]byte(c.want))
	}
	mask, _ := ParseMask("a")
	f.Fuzz(func(t *testing.T, b []byte) {
		compareWithLibrary(t, b)
		headers := []kgo.RecordHeader{{Key: string(b), Value: b}, {Key: "null"}}
		r := &kgo.Record{Key: b, Value: b, Timestamp: time.UnixMilli(0), Headers: headers}
		for _, format := range Choices {
			d := &Decoder{ValueFormat: format}
			Fields{}.Add(d, r)
			filterOf(t, d, "", "word").Match(r)
			filterOf(t, d, "", "value.a.b > 1").Cells(r)
			if v := mask.apply("value", d.Value(r)); v.IsJSON && !json.Valid(v.Bytes) {
				t.Fatalf("%s: %s", format, v)
			}
			if back, err := new(Encoder).Lines(d.Line(r), false, true); err != nil || !reflect.DeepEqual(back[0], r) {
				t.Fatalf("%s was not read back: %v", d.Line(r), err)
			}
		}
	})
}

func compareWithLibrary(t *testing.T, b []byte) {
	if jsontext.Valid(b) != json.Valid(b) || !bytes.Equal(appendLower(nil, b), append(bytes.ToLower(b), 0)) {
		t.Fatalf("%.200q: isJSON %v, lower case %.200q", b, jsontext.Valid(b), appendLower(nil, b))
	}
	var some selection
	some.add([]any{"Z"})
	path, all := expr.Path{Variable: "value", Steps: []any{"Z"}}, selection{whole: true}
	selected, _ := some.of(Data{Bytes: bytes.TrimLeft(b, " ")})
	whole, _ := all.of(Data{Bytes: bytes.TrimLeft(b, " ")}.detect())
	got, want := path.Get(&expr.Record{Value: selected}), path.Get(&expr.Record{Value: whole})
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%.200q: selected %v, want %v", b, got, want)
	}
}

func TestFastPathsAgreeWithLibrary(t *testing.T) {
	const text = ` {"A\n\u00eF" : [-0.5e+10, 12,true,false,null,{},[ ]],"Z":"É"} `
	for i := range len(text) {
		compareWithLibrary(t, []byte(text[:i]))
		for c := range 256 {
			compareWithLibrary(t, slices.Replace([]byte(text), i, i+1, byte(c)))
			compareWithLibrary(t, slices.Insert([]byte(text), i, byte(c)))
		}
	}
	for _, depth := range []int{jsontext.DefaultMaxDepth, jsontext.DefaultMaxDepth + 1} {
		compareWithLibrary(t, []byte(strings.Repeat("[", depth)+strings.Repeat("]", depth)))
	}
}

func TestWordAgreesWithLibrary(t *testing.T) {
	const text = "zbab ébaz-abzab"
	for from := range len(text) {
		for to := from + 1; to <= len(text); to++ {
			for cut := range len(text) {
				if w, in := text[from:to], text[cut:]+text[:cut]; newWord(w).occursIn([]byte(in)) != strings.Contains(in, w) {
					t.Fatalf("%q in %q", w, in)
				}
			}
		}
	}
}
