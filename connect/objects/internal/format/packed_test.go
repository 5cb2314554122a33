// SPDX-License-Identifier: Apache-2.0

package format

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// newSource returns a source of similar values, some of which stray from their type.
func newSource(random *rand.Rand, depth int) func() any {
	scalars := [][]any{
		{nil}, {true, false}, {int64(0), int64(-7), int64(1 << 53)}, {int64(math.MinInt64), int64(1<<53 + 1), int64(300)},
		{0.5, math.Copysign(0, -1), 1e7, 1e-300, 2.0, int64(3)}, {"", "a", "é\"\n\x00", strings.Repeat("long", 50)},
		{[]any{}}, {object{}}, {[]any{nil}, []any{}}, {time.UnixMilli(77)},
		{math.Inf(1), float32(0.1), int8(1), decimal("1.50"), decimal("123456789012345678901234567890"), 0.25},
		{"\xff", []byte("b"), json.Number("1e999999"), "text"},
	}
	among := func(choices []any) any { return choices[random.IntN(len(choices))] }
	choices := scalars[random.IntN(len(scalars)-3*random.IntN(2))]
	usual := func() any { return among(choices) }

	switch kind := random.IntN(4); {
	case depth > 0 && kind == 0:
		elem := newSource(random, depth-1)
		usual = func() any {
			list := make([]any, random.IntN(4))
			for i := range list {
				list[i] = elem()
			}
			return list
		}
	case depth > 0 && kind == 1:
		usual = newObjectSource(random, depth)
	}

	strays := random.IntN(8) == 0
	return func() any {
		switch n := random.IntN(12); {
		case n == 0:
			return nil
		case n == 1 && strays:
			return among(scalars[random.IntN(len(scalars))])
		}
		return usual()
	}
}

func newObjectSource(random *rand.Rand, depth int) func() any {
	keys := []string{"", "a", "A", "a b", "é\t", "value", OverflowColumn, OverflowColumn + "_", "a rather long key", "z", "\xfe"}
	random.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	fields := make([]func() any, 1+random.IntN(7))
	for i := range fields {
		fields[i] = newSource(random, depth-1)
	}

	presence := 1 + random.IntN(6)
	return func() any {
		o := object{}
		for i, field := range fields {
			if random.IntN(6) < presence {
				o[keys[i]] = field()
			}
		}
		return o
	}
}

// withoutMarker removes the random bytes with which an Avro file ends each block.
func withoutMarker(file []byte) []byte {
	if !bytes.HasPrefix(file, []byte("Obj")) {
		return file
	}
	return bytes.ReplaceAll(file, file[len(file)-16:], nil)
}

// spoolBothWays spools values as a task does, and also as lines of JSON only. It returns how many were packed.
func spoolBothWays(t *testing.T, newFormat func() Format, values []object) (usual, lines spooled, packed int) {
	f := newFormat()
	lines.inferredTable = newFormat().(*tableFormat).inferredTable("t")
	for _, v := range values {
		data, encoder, err := f.Spool(nil, "t", connect.Data{Value: v})
		assert.NoError(t, err)
		line := assert.Must(lines.spoolLine(nil, v))
		if counted := CountedBytes(data, encoder); counted != len(line) || len(data) > counted {
			t.Fatalf("%s takes %d bytes and counts as %d, want at most and exactly %d", line, len(data), counted, len(line))
		}

		if data[0] == packedMark {
			packed++
		}
		usual = spooled{encoder.(*inferredTable), append(usual.spool, data...)}
		lines.spool = append(lines.spool, line...)
	}
	return usual, lines, packed
}

func assertSameFile(t *testing.T, usual, lines spooled) {
	t.Helper()
	if got, want := withoutMarker(usual.encode(t)), withoutMarker(lines.encode(t)); !bytes.Equal(got, want) {
		t.Fatalf("the file with packed values differs from that of these lines:\n%.3000s", lines.spool)
	}
	assert.Equal(t, "the report", usual.Report(), lines.Report())
}

func TestPackedValuesGiveTheFilesOfTheirJSON(t *testing.T) {
	for seed := range seeds.All(t, 10, 10) {
		random := rand.New(rand.NewPCG(seed, 0))
		packed := 0
		for range 20 {
			options := ParquetOptions{RowGroupBytes: 1 << (10 + random.IntN(10))}
			newFormat := func() Format { return Parquet(options) }
			if random.IntN(5) == 0 {
				newFormat = func() Format { return Avro(AvroOptions{Codec: "null", Precision: 38}) }
			}

			source, values := newObjectSource(random, 3), make([]object, 1+random.IntN(100))
			for i := range values {
				values[i] = source().(object)
			}
			usual, lines, n := spoolBothWays(t, newFormat, values)
			packed += n
			assert.Equal(t, "whether the earlier file is wanted", usual.WantsEarlierFile(), lines.WantsEarlierFile())

			switch random.IntN(4) {
			case 0:
				usual.AssumeText()
				lines.AssumeText()
			case 1, 2:
				other := newObjectSource(random, 3)
				earlier := file(t, newFormat(), nil, other(), other(), other())
				for _, s := range []spooled{usual, lines} {
					assert.NoError(t, s.FollowEarlierFile(io.NewSectionReader(bytes.NewReader(earlier), 0, int64(len(earlier)))))
				}
			}
			assertSameFile(t, usual, lines)
		}
		if packed == 0 {
			t.Error("no value was packed, want most")
		}
	}
}

func TestPackedValuesAtTheLimits(t *testing.T) {
	const columns = maxColumns - 1
	deep := strings.Repeat(`{"long key":`, maxDepth+1) + "%s" + strings.Repeat("}", maxDepth+1)
	for name, texts := range map[string][]string{
		"too many nulls": {`{"l":[{` + numbered("f", columns) + `}]}`, `{"l":[{}` + strings.Repeat(",{}", maxPadding/columns+1) + `]}`},
		"a long row":     {`{"l":[100]}`, `{"l":[100` + strings.Repeat(",100", maxBatchedValues) + `]}`},
		"a sparse row":   {"{" + numbered("f", 300) + "}", `{"f0299":1,"f0007":2,"f0130":3}`},
		"deep values":    {fmt.Sprintf(deep, "1"), fmt.Sprintf(deep, "[2]"), fmt.Sprintf(deep, `"a"`)},
	} {
		var values []object
		for _, text := range texts {
			values = append(values, parse(text).(object))
		}
		usual, lines, packed := spoolBothWays(t, newParquet, values)
		assert.Equal(t, name+": the packed values", packed, 1)
		assertSameFile(t, usual, lines)
	}
}

func TestTruncatedSpoolGivesNoFile(t *testing.T) {
	s := spoolJSON(t, newParquet(), `{"a long key":1}`, `{"a long key":2}`)
	for end := bytes.IndexByte(s.spool, '\n') + 2; end < len(s.spool); end++ {
		if err := s.Encode(t.Context(), io.Discard, bytes.NewReader(s.spool[:end])); err == nil {
			t.Errorf("%d of %d bytes give a file, want an error", end, len(s.spool))
		}
	}
}
