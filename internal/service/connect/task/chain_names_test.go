// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/service/connect/catalog"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// rowOfNumbers has the fields a and b, and the same two in the struct s. The defaults are 5000, 6000, 7000 and 8000.
func rowOfNumbers(a, b, innerA, innerB string) []byte {
	const pair = `{"field":"a","type":"int64","optional":true,"default":%d},{"field":"b","type":"int64","optional":true,"default":%d}`
	return fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[`+pair+`,{"field":"s","type":"struct","fields":[`+pair+`]}]},`+
		`"payload":{"a":%s,"b":%s,"s":{"a":%s,"b":%s}}}`, 5000, 6000, 7000, 8000, a, b, innerA, innerB)
}

// drawStep returns the class and the properties of a transform that may fit a value of the schema s.
func drawStep(random *rand.Rand, s *connect.Schema) []string {
	field := func() string {
		if len(s.Fields) == 0 {
			return "a"
		}
		return s.Fields[random.IntN(len(s.Fields))].Name
	}
	fresh := fmt.Sprint("f", random.IntN(1000))
	all := [][]string{
		{"TimestampConverter$Value", "field=" + field(), "target.type=string", "format=ss"},
		{"TimestampConverter$Value", "target.type=unix", "unix.precision=seconds"},
		{"MaskField$Value", "fields=" + field()},
		{"Cast$Value", "spec=" + field() + ":string"},
		{"gregor.transforms.Expr", "set." + fresh + "=value." + field() + " + value." + field()},
		{"gregor.transforms.Expr", "set." + field() + "=value." + field() + " == 5000"},
		{"gregor.transforms.Expr", "set." + fresh + "=value.s.a + 1"},
		{"gregor.transforms.Expr", "set." + fresh + "=headers.h"},
		{"HeaderFrom$Value", "fields=" + field(), "headers=h", "operation=copy"},
		{"ReplaceField$Value", "renames=" + field() + ":" + fresh},
		{"InsertField$Value", "topic.field=" + fresh},
		{"Flatten$Value", "delimiter=_"},
		{"HoistField$Value", "field=" + fresh},
		{"ExtractField$Value", "field=" + field()},
		{"ValueToKey", "fields=" + field()},
		{"ValueToKey", "fields=" + field()},
	}
	return all[random.IntN(len(all))]
}

func withStep(c connect.Config, step ...string) connect.Config {
	alias := fmt.Sprint("t", len(c.List("transforms")))
	c = c.With("transforms", strings.Join(append(c.List("transforms"), alias), ",")).With("transforms."+alias+".type", step[0])
	for _, property := range step[1:] {
		name, value, _ := strings.Cut(property, "=")
		c["transforms."+alias+"."+name] = value
	}
	return c
}

// passed is what a chain makes of a row, as the chain of a sink and as that of a source.
type passed struct {
	ofSink   connect.Record
	ofSource kgo.Record
	ok       bool
}

func pass(t *testing.T, rt *Runtime, c connect.Config, row []byte) (p passed) {
	c = c.With("key.converter", "JsonConverter").With("value.converter", "JsonConverter")
	p.ok, _ = assert.Must(rt.newChain(t.Context(), c, true)).decode(&kgo.Record{Value: row}, &p.ofSink)
	value := assert.Must((&jsondata.Envelope{Format: jsondata.Format{KeepNull: true}}).Decode(string(row)))
	_, _ = assert.Must(rt.newChain(t.Context(), c, false)).encode(&connect.Record{Value: value}, &p.ofSource)
	return p
}

func jsonOf(d connect.Data) string { return string(assert.Must(convert.AppendJSON(nil, d))) }

// A row with nulls must get the names of the row that has the defaults in their place.
func TestNoChainLetsANullChangeAKeyOrADirectory(t *testing.T) {
	random, rt := seeds.Random(t), assert.Must(NewRuntime(Options{}))
	for range 40 {
		given := []string{"5000", "6000", "7000", "8000"}
		filled := rowOfNumbers(given[0], given[1], given[2], given[3])
		for range 3 {
			given[random.IntN(len(given))] = "null"
		}
		row := rowOfNumbers(given[0], given[1], given[2], given[3])

		c, schema := connect.Config{}, pass(t, rt, nil, filled).ofSink.Value.Schema
		for range 1 + random.IntN(8) {
			longer := withStep(c, drawStep(random, schema)...)
			want := pass(t, rt, longer, filled)
			if !want.ok {
				continue
			}
			c, schema = longer, want.ofSink.Value.Schema

			got, what := pass(t, rt, c, row), fmt.Sprint(" of ", given, " with ", c)
			if !got.ok {
				t.Fatal("there is no record" + what)
			}
			assert.Equal(t, "a source's key"+what, string(got.ofSource.Key), string(want.ofSource.Key))
			assert.Equal(t, "a sink's key"+what, jsonOf(got.ofSink.Key), jsonOf(want.ofSink.Key))
			assert.Equal(t, "the value for a sink's names"+what, jsonOf(got.ofSink.ValueForNames()), jsonOf(want.ofSink.Value))
		}
	}
}

func TestAComputedFieldStaysNullAlthoughItMakesTheKey(t *testing.T) {
	calls := 0
	counter := catalog.Plugin("example.Counter", "Counts records.")
	counter.Transform = func(connect.Config) (connect.Transform, error) { return countingTransform{&calls}, nil }
	rt := assert.Must(NewRuntime(Options{Plugins: []connect.Plugin{counter}}))

	steps := [][]string{
		{"gregor.transforms.Expr", "keep=value.a == null", "set.n=value.a + value.b"}, {"example.Counter"},
		{"ReplaceField$Value", "include=a,n"}, {"HoistField$Value", "field=x"}, {"Flatten$Value"}, {"ValueToKey", "fields=x.n"},
	}
	var c connect.Config
	for _, step := range steps {
		c = withStep(c, step...)
	}
	got := pass(t, rt, c, rowOfNumbers("null", "1", "2", "3"))
	assert.Equal(t, "the key", jsonOf(got.ofSink.Key), `{"x.n":5001}`)
	assert.Equal(t, "the value", jsonOf(got.ofSink.Value), `{"x.a":null,"x.n":null}`)
	assert.Equal(t, "the calls of the user's transform, in a sink and in a source", calls, 2)
}

type countingTransform struct{ calls *int }

func (c countingTransform) Apply(*connect.Record) (bool, error) {
	*c.calls++
	return true, nil
}
