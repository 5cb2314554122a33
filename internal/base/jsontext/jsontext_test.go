// SPDX-License-Identifier: Apache-2.0

package jsontext

import (
	"bytes"
	"encoding/json"
	standard "encoding/json/jsontext"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

var samples = []string{
	`{"id":12,"name":"Ann \"A\" \u00e9\ud83d\ude00","tags":["a","long enough for a word",""],"ok":true,"no":false,"x":null}`,
	` [ -0 , 1.5e+10 , 2E-3 , { } , [ ] , { "a" : { "b" : [ 0.25 ] } } ] `,
	`"\ud800 \udc00\ud800\u0041 \/\b\f\n\r\t\\ é € 😀"`,
	"-12.0",
}

// build reads a value with the methods of the scanner into the types of encoding/json.
func build[T Text](s *Scanner[T]) (any, error) {
	switch {
	case s.Word("null"):
		return nil, nil
	case s.Word("true"):
		return true, nil
	case s.Word("false"):
		return false, nil
	case s.Peek() == '"':
		content, err := s.ReadString()
		return string(content), err
	case s.Peek() == '[':
		list := []any{}
		err := s.Array(func() error {
			element, err := build(s)
			list = append(list, element)
			return err
		})
		return list, err
	case s.Peek() == '{':
		object := map[string]any{}
		err := s.Object(func(name T) (err error) {
			object[string(name)], err = build(s)
			return err
		})
		return object, err
	}
	number, _, err := s.Number("a value")
	return json.Number(number), err
}

// buildFromItems does the same for valid JSON with Items and Unquote.
func buildFromItems(text []byte) any {
	switch text[0] {
	case '"':
		return string(Unquote(text))
	case '[':
		list := []any{}
		for _, element := range Items(text) {
			list = append(list, buildFromItems(element))
		}
		return list
	case '{':
		object := map[string]any{}
		for name, value := range Items(text) {
			object[string(Unquote(name))] = buildFromItems(value)
		}
		return object
	}
	scalar, _ := build(&Scanner[[]byte]{Text: Unquote(text)})
	return scalar
}

func compareScanner[T Text](t *testing.T, text T, valid bool, want any) {
	t.Helper()
	if got := Valid(text); got != valid {
		t.Fatalf("Valid(%q) = %v, want %v", text, got, valid)
	}
	s := Scanner[T]{Text: text}
	got, err := build(&s)
	skipping := Scanner[T]{Text: text}
	if skipErr := skipping.Skip(); !reflect.DeepEqual(skipErr, err) {
		t.Fatalf("skipping %q: error %v, want that of reading it, %v", text, skipErr, err)
	}
	if err == nil {
		err = s.End()
	}
	if (err == nil) != valid {
		t.Fatalf("reading %q: error %v, want valid = %v", text, err, valid)
	}
	if want != nil && !reflect.DeepEqual(got, want) {
		t.Fatalf("reading %q = %#v, want %#v", text, got, want)
	}
}

func compareWithStandardLibrary(t *testing.T, text []byte) {
	t.Helper()
	valid := json.Valid(text)
	var want any
	if valid && utf8.Valid(text) {
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		if err := decoder.Decode(&want); err != nil {
			t.Fatal(err)
		}
		if got := buildFromItems(bytes.TrimSpace(text)); !reflect.DeepEqual(got, want) {
			t.Fatalf("the items of %q = %#v, want %#v", text, got, want)
		}
	}
	compareScanner(t, text, valid, want)
	compareScanner(t, string(text), valid, want)

	var compact bytes.Buffer
	wantErr := json.Compact(&compact, text)
	if got, err := Compact(text); !bytes.Equal(got, compact.Bytes()) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("Compact(%q) = %q, %v; want %q, %v", text, got, err, compact.Bytes(), wantErr)
	}

	quoted := AppendQuoted(nil, text)
	repaired := string([]rune(string(text)))
	var back string
	if err := json.Unmarshal(quoted, &back); err != nil || back != repaired || !utf8.Valid(quoted) {
		t.Fatalf("AppendQuoted(%q) = %s, which reads as %q, %v; want %q", text, quoted, back, err, repaired)
	}
}

func TestMutatedTextsAreReadAsByEncodingJSON(t *testing.T) {
	const alphabet = "{}[]\",:\\ \n\t\x00\x1f!#u0189dDeE+-.tfn\x7f\x80\xa2\xdc\xff"
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		text := []byte(samples[random.IntN(len(samples))])
		for edits := random.IntN(3); edits > 0 && len(text) > 0; edits-- {
			i := random.IntN(len(text))
			switch random.IntN(8) {
			case 0:
				text = text[:i]
			case 1, 2:
				text = append(text[:i], text[i+1:]...)
			default:
				text[i] = alphabet[random.IntN(len(alphabet))]
			}
		}
		compareWithStandardLibrary(t, text)
	}
}

func TestEveryByteAtEveryPlaceOfAWord(t *testing.T) {
	for c := range 256 {
		for place := range 18 {
			text := []byte(`"` + strings.Repeat("x", 18) + `"`)
			text[1+place] = byte(c)
			compareWithStandardLibrary(t, text)
		}
	}
}

func FuzzAgainstEncodingJSON(f *testing.F) {
	for _, sample := range samples {
		f.Add([]byte(sample))
	}
	f.Fuzz(compareWithStandardLibrary)
}

func TestErrorsNameThePlace(t *testing.T) {
	for text, want := range map[string]string{
		``:          `expected a value, found the end of the JSON`,
		`[1,]`:      `expected a value at byte 3 of the JSON, found ']'`,
		`[01]`:      `expected ',' or ']' at byte 2 of the JSON, found '1'`,
		`{"a":1 é}`: `expected ',' or '}' at byte 7 of the JSON, found 'é'`,
		`{a:1}`:     `expected a string at byte 1 of the JSON, found 'a'`,
		`{"a" 1}`:   `expected ':' at byte 5 of the JSON, found '1'`,
		`"a\x"`:     `expected a valid escape sequence at byte 2 of the JSON, found '\\'`,
		"\"a\n\"":   `expected '"' at byte 2 of the JSON, found '\n'`,
	} {
		s := Scanner[string]{Text: text}
		if err := s.Skip(); err == nil || err.Error() != want {
			t.Errorf("skipping %q: error %v, want %s", text, err, want)
		}
	}
}

func TestDepthIsLimited(t *testing.T) {
	for text, want := range map[string]error{`[{"a":[]}]`: nil, `[{"a":[[]]}]`: DepthError(3), `[[[1]],[[2]]]`: nil} {
		_, readErr := build(&Scanner[string]{Text: text, MaxDepth: 3})
		skipping := Scanner[string]{Text: text, MaxDepth: 3}
		skipErr := skipping.Array(skipping.Skip)
		if !errors.Is(readErr, want) || !errors.Is(skipErr, want) {
			t.Errorf("%s: error %v when read and %v when skipped, want %v", text, readErr, skipErr, want)
		}
	}
	for _, depth := range []int{DefaultMaxDepth, DefaultMaxDepth + 1} {
		text := []byte(strings.Repeat("[", depth) + strings.Repeat("]", depth))
		if got, want := Valid(text), json.Valid(text); got != want {
			t.Errorf("Valid at depth %d = %v, want %v", depth, got, want)
		}
	}
}

func TestNumbers(t *testing.T) {
	for text, want := range map[string]bool{"007": true, "-0": true, "1.0": false, "1e3": false} {
		s := Scanner[string]{Text: text, LeadingZeros: true}
		got, integral, err := s.Number("a number")
		if got != text || integral != want || err != nil {
			t.Errorf("Number(%s) = %s, integral %v, %v; want all of it, integral %v", text, got, integral, err, want)
		}
	}
}

func TestOnlyWhatMustBeIsEscaped(t *testing.T) {
	const want = `"<a/b> \"\\\b\f\n\r\t\u001F é` + "\u2028\ufffd\""
	if got := AppendQuoted(nil, "<a/b> \"\\\b\f\n\r\t\x1f é\u2028\xff"); string(got) != want {
		t.Errorf("AppendQuoted = %s, want %s", got, want)
	}
	if got, err := Marshal([]string{"<&>"}); string(got) != `["<&>"]` || err != nil {
		t.Errorf(`Marshal = %s, %v; want ["<&>"]`, got, err)
	}
}

func TestScanningAllocatesNothing(t *testing.T) {
	text := []byte(samples[0])
	dst := make([]byte, 0, 1024)
	allocations := testing.AllocsPerRun(10, func() {
		Valid(text)
		Valid(text[1:])
		AppendQuoted(dst, text)
		s := Scanner[[]byte]{Text: text}
		if err := s.Object(func([]byte) error { return s.Skip() }); err != nil {
			t.Error(err)
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations, want 0", allocations)
	}
}

// BenchmarkBesideTheStandardPackage gives the standard package the options that make it do the same work, and reuses its decoder.
func BenchmarkBesideTheStandardPackage(b *testing.B) {
	const sentence = "The parcel was left at the reception, because nobody answered the door."
	text := []byte(`{"id":1048576,"customer":"Ann Müller","paid":true,"total":129.95,"note":"` + sentence + `",` +
		`"address":{"street":"12 Station Road","city":"Leeds"},"items":[{"sku":"A-100","count":2},{"sku":"B-7","count":1}]}`)
	lenient := json.DefaultOptionsV1()
	in, out := new(bytes.Buffer), make([]byte, 0, 2*len(sentence))
	decoder := standard.NewDecoder(in)

	for _, c := range []struct {
		name string
		run  func()
	}{
		{"valid/own", func() { Valid(text) }},
		{"valid/standard", func() { json.Valid(text) }},
		{"members/own", func() {
			s := Scanner[[]byte]{Text: text}
			s.Object(func([]byte) error { return s.Skip() })
		}},
		{"members/standard", func() {
			*in = *bytes.NewBuffer(text)
			decoder.Reset(in, lenient)
			for decoder.ReadToken(); decoder.PeekKind() == '"'; decoder.ReadValue() {
				decoder.ReadValue()
			}
		}},
		{"quote/own", func() { AppendQuoted(out, sentence) }},
		{"quote/standard", func() { standard.AppendQuote(out, sentence) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				c.run()
			}
		})
	}
}
