// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/schema/schematest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// decoderOf stands for a registry in which every id has one schema.
func decoderOf(s *schema.Schema) *Decoder {
	return &Decoder{Split: func(_ string, data, header []byte) (v registryclient.Value, err error) {
		envelope, err := schema.ReadEnvelope(data, header)
		if err != nil {
			return v, err
		}
		v.Registered = registryclient.Registered{Schema: s, ID: envelope.ID}
		v.Indexes, v.Payload, err = envelope.Open(s)
		return v, err
	}}
}

// encoderOf stands for another registry, in which the schema has the id 2.
func encoderOf(s *schema.Schema, indexes ...int) *Encoder {
	latest := &registryclient.Value{Registered: registryclient.Registered{Schema: s, ID: 2}, Indexes: indexes}
	return &Encoder{Schema: func(bool) (*registryclient.Value, error) { return latest, nil }}
}

// sendAgain does what the console does with a record whose value was edited.
func sendAgain(d *Decoder, r *kgo.Record) (*kgo.Record, error) {
	shown := d.Value(r)
	e := Encoder{Original: r, Schema: func(bool) (*registryclient.Value, error) { return shown.Schema, nil }}
	return e.Compose(Draft{Key: Content{Format: Original}, Value: Content{Auto, shown.String()}})
}

// withDecodedParts replaces the bytes of a line by their JSON, as a script with jq may.
func withDecodedParts(line []byte) []byte {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(line, &fields) // The result of an error has no value, and is refused.
	for _, part := range []string{"key", "value"} {
		fields[part] = fields[part+"Decoded"]
		delete(fields, part+"Base64")
	}
	return assert.Must(jsontext.MarshalVerbatim(fields))
}

func TestSimEveryWayKeepsValues(t *testing.T) {
	for seed := range seeds.All(t, 40, 2) {
		for _, c := range schematest.Cases(t, seed) {
			for _, v := range c.Values {
				checkWays(t, c, v)
			}
		}
	}
}

func checkWays(t *testing.T, c schematest.Case, v schematest.Value) {
	d, e, reencoder := decoderOf(c.Schema), encoderOf(c.Schema), encoderOf(c.Schema)
	reencoder.Reencode = true
	r := &kgo.Record{Key: c.Wire(1, v), Value: c.Wire(1, v)}
	for way, copyRecord := range map[string]func() (*kgo.Record, error){
		"--decode and --encode": func() (*kgo.Record, error) {
			draft := Draft{Key: Content{Auto, d.Convert(r, true).String()}, Value: Content{Auto, d.Convert(r, false).String()}}
			if copied, err := e.Compose(draft); err == nil {
				return copied, nil
			}
			// A message that cannot be taken for the first is refused until it is named.
			return encoderOf(c.Schema, v.Indexes...).Compose(draft)
		},
		"--jsonl and --reencode": func() (*kgo.Record, error) { return reencoder.ReadLine(d.Line(r)) },
		"--jsonl and a script":   func() (*kgo.Record, error) { return e.ReadLine(withDecodedParts(d.Line(r))) },
		"Send again":             func() (*kgo.Record, error) { return sendAgain(d, r) },
	} {
		got, err := copyRecord()
		if err != nil {
			got = &kgo.Record{}
		}
		c.Expect(t, way+", the key", v, got.Key, err)
		c.Expect(t, way+", the value", v, got.Value, err)
	}
}

const transfers = `{"type":"record","name":"Event","fields":[{"name":"what","type":[
	{"type":"record","name":"Deposit","fields":[{"name":"cents","type":"long"}]},
	{"type":"record","name":"Withdrawal","fields":[{"name":"cents","type":"long"}]}]}]}`

func TestPathsHaveNoNamesOfBranches(t *testing.T) {
	const shown = `{"what":{"Withdrawal":{"cents":1}}}`
	d := decoderOf(assert.Must(schema.Parse(schema.Source{Text: transfers}, nil)))
	withdrawal := []byte("\x00\x00\x00\x00\x01\x02\x02")
	r := &kgo.Record{Key: withdrawal, Value: withdrawal}
	assert.Equal(t, "the value", d.Value(r).String(), shown)

	for _, c := range [][2]string{{"", "value.what.cents == 1"}, {"", "withdrawal"}, {shown, ""}, {`{"what":{"cents":1}}`, ""}} {
		assert.Equal(t, fmt.Sprintf("the match of the key and filter %q", c), assert.Must(NewFilter(d, c[0], c[1])).Match(r), true)
	}
	fields := Fields{}
	fields.Add(d, r)
	assert.Equal(t, "the fields", fields, Fields{"key.what.cents": true, "value.what.cents": true})

	d.Mask = assert.Must(ParseMask("what.cents"))
	assert.Equal(t, "the masked value", d.Value(r).String(), `{"what":{"cents":"`+hidden+`"}}`)
}

func TestReencoding(t *testing.T) {
	e := encoderOf(assert.Must(schema.Parse(schema.Source{Text: `["null","string"]`}, nil)))
	e.Reencode = true
	for line, want := range map[string]string{
		`{"key":"k","value":"x","valueDecoded":"a"}`: `"k" "\x00\x00\x00\x00\x02\x02\x02a" []`,
		`{"value":"x","valueDecoded":null}`:          `"" "\x00\x00\x00\x00\x02\x00" []`,
		`{"value":null}`:                             `"" "" []`,
		`{"value":"x","valueDecoded":"","headers":[{"key":"__value_schema_id","value":"old"}]}`: `"" "\x00\x00\x00\x00\x02\x02\x00" []`,
		`{"valueBase64":"AAAAAAEA"}`:      "error: no decoded form",
		`{"value":1,"valueBranches":[1]}`: "error: the branches cannot be [1]",
	} {
		got := ""
		r, err := e.ReadLine([]byte(line))
		if err == nil {
			got = fmt.Sprintf("%q %q %v", r.Key, r.Value, r.Headers)
		}
		assert.Result(t, line, got, err, want)
	}
}

func TestFieldsThatJSONLacksAreNotDropped(t *testing.T) {
	s := assert.Must(schema.Parse(schema.Source{Format: schema.Protobuf, Text: `syntax = "proto3"; message M { int32 n = 1; }`}, nil))
	r := &kgo.Record{Key: []byte("\x00\x00\x00\x00\x01\x00"), Value: []byte("\x00\x00\x00\x00\x01\x00\x08\x01\x38\x01")}

	_, err := sendAgain(decoderOf(s), r)
	assert.Result(t, "Send again", "", err, "error: lacks the fields 7")
	_, err = encoderOf(s).ReadLine(withDecodedParts(decoderOf(s).Line(r)))
	assert.Result(t, "a copy by JSON", "", err, "error: lacks the fields 7")
}

func TestHeaderAsNameAndValue(t *testing.T) {
	f := assert.Must(NewFilter(&Decoder{}, "", "apples region=eu"))
	inHeader := &kgo.Record{Value: []byte("apples"), Headers: []kgo.RecordHeader{{Key: "Region", Value: []byte("EU")}}}
	assert.Equal(t, "the match of a header", f.Match(inHeader), true)

	reported := 0
	f.OnHeaderPair = func(*kgo.Record) { reported++ }
	for value, want := range map[string]bool{"apples": false, "pears": false, "apples region=eu": true} {
		assert.Equal(t, "the match of "+value, f.Match(&kgo.Record{Value: []byte(value), Headers: inHeader.Headers}), want)
	}
	assert.Equal(t, "the reported records", reported, 1)
}
