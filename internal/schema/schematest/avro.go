// SPDX-License-Identifier: Apache-2.0

package schematest

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
)

// avroType is a generated type.
type avroType struct {
	// branch is what no two branches of a union may share.
	branch string
	text   string
	// value appends a new value.
	value func([]byte) []byte
}

func (g *generator) avroSchema() (string, func() Value) {
	var fields []string
	var types []avroType
	for i := range 4 {
		t := pick(g, g.avroUnion, g.avroUnion, g.avroType)(2)
		fields = append(fields, fmt.Sprintf(`{"name":"f%d","type":%s}`, i+1, t.text))
		types = append(types, t)
	}

	root := avroRecord("test.Root", fields, types)
	return root.text, func() Value { return Value{Payload: root.value([]byte{})} }
}

func avroRecord(name string, fields []string, types []avroType) avroType {
	text := fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
	return avroType{name, text, func(b []byte) []byte {
		for _, t := range types {
			b = t.value(b)
		}
		return b
	}}
}

// avroType returns any type but a union.
func (g *generator) avroType(depth int) avroType {
	if depth == 0 || g.IntN(2) == 0 {
		return pick(g, g.avroPrimitive, g.avroPrimitive, g.avroLogical, g.avroDecimal, g.avroNamed)()
	}

	inner := func() avroType { return pick(g, g.avroUnion, g.avroType)(depth - 1) }
	switch g.IntN(4) {
	case 0:
		return g.avroArray(inner())
	case 1:
		return g.avroMap(inner())
	}

	// Records share the names of their fields, and mostly their types, so that their values look alike.
	var fields []string
	var types []avroType
	for i := range g.IntN(3) {
		t, fallback := g.avroInteger("long", 64, ""), pick(g, "", `,"default":7`)
		if g.IntN(2) == 0 {
			t, fallback = inner(), ""
		}
		fields = append(fields, fmt.Sprintf(`{"name":"f%d","type":%s%s}`, i+1, t.text, fallback))
		types = append(types, t)
	}
	return avroRecord(pick(g, g.name("R"), g.name("n")+".Same"), fields, types)
}

func (g *generator) avroUnion(depth int) avroType {
	var branches []avroType
	for range 1 + g.IntN(4) {
		t := g.avroType(depth)
		if !slices.ContainsFunc(branches, func(b avroType) bool { return b.branch == t.branch }) {
			branches = append(branches, t)
		}
	}
	if g.IntN(2) == 0 {
		branches = slices.Insert(branches, g.IntN(len(branches)+1), avroType{"null", `"null"`, func(b []byte) []byte { return b }})
	}

	var texts []string
	for _, b := range branches {
		texts = append(texts, b.text)
	}
	return avroType{"union", "[" + strings.Join(texts, ",") + "]", func(b []byte) []byte {
		i := g.IntN(len(branches))
		return branches[i].value(binary.AppendVarint(b, int64(i)))
	}}
}

func (g *generator) avroArray(item avroType) avroType {
	return avroType{"array", `{"type":"array","items":` + item.text + `}`, func(b []byte) []byte {
		return appendBlock(b, g.IntN(3), func(b []byte, _ int) []byte { return item.value(b) })
	}}
}

func (g *generator) avroMap(value avroType) avroType {
	return avroType{"map", `{"type":"map","values":` + value.text + `}`, func(b []byte) []byte {
		keys := g.keys()
		return appendBlock(b, len(keys), func(b []byte, i int) []byte { return value.value(appendDelimited(b, []byte(keys[i]))) })
	}}
}

func appendBlock(b []byte, count int, item func(b []byte, i int) []byte) []byte {
	if count > 0 {
		b = binary.AppendVarint(b, int64(count))
	}
	for i := range count {
		b = item(b, i)
	}
	return append(b, 0)
}

func appendDelimited(b, content []byte) []byte {
	return append(binary.AppendVarint(b, int64(len(content))), content...)
}

func (g *generator) avroPrimitive() avroType {
	primitive := func(name string, value func([]byte) []byte) avroType { return avroType{name, `"` + name + `"`, value} }
	return pick(g,
		g.avroInteger("int", 32, ""),
		g.avroInteger("long", 64, ""),
		primitive("boolean", func(b []byte) []byte { return append(b, byte(g.IntN(2))) }),
		primitive("float", func(b []byte) []byte { return binary.LittleEndian.AppendUint32(b, math.Float32bits(g.float())) }),
		primitive("double", func(b []byte) []byte { return binary.LittleEndian.AppendUint64(b, math.Float64bits(g.double())) }),
		primitive("string", func(b []byte) []byte { return appendDelimited(b, []byte(g.text())) }),
		primitive("bytes", func(b []byte) []byte { return appendDelimited(b, g.bytes()) }),
	)
}

func (g *generator) avroInteger(kind string, bits int, logical string) avroType {
	text := `"` + kind + `"`
	if logical != "" {
		text = fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, logical)
	}

	perDay := map[string]int64{"time-millis": 86_400_000, "time-micros": 86_400_000_000}[logical]
	return avroType{kind, text, func(b []byte) []byte {
		n := g.integer(bits)
		if perDay > 0 {
			n = pick(g, 0, perDay-1, g.Int64N(perDay), n)
			g.doubtful = g.doubtful || n < 0 || n >= perDay
		}
		return binary.AppendVarint(b, n)
	}}
}

func (g *generator) avroLogical() avroType {
	timestamp := pick(g, "", "local-") + "timestamp-" + pick(g, "millis", "micros", "nanos")
	short := g.avroInteger("int", 32, pick(g, "date", "time-millis"))
	return pick(g, short, g.avroInteger("long", 64, pick(g, "time-micros", timestamp, timestamp)))
}

func (g *generator) avroNamed() avroType {
	name := g.name("N")
	if g.IntN(2) == 0 {
		text := fmt.Sprintf(`{"type":"enum","name":%q,"symbols":["A","NaN",%q]}`, name, name)
		return avroType{name, text, func(b []byte) []byte { return binary.AppendVarint(b, g.Int64N(3)) }}
	}

	size, logical := 2, ""
	if g.IntN(2) == 0 {
		size, logical = 16, `,"logicalType":"uuid"`
	}
	text := fmt.Sprintf(`{"type":"fixed","name":%q,"size":%d%s}`, name, size, logical)
	return avroType{name, text, func(b []byte) []byte { return append(b, strings.Repeat(pick(g, "ab", "12", "\xff\x00"), size/2)...) }}
}

func (g *generator) avroDecimal() avroType {
	precision := pick(g, 4, 18, 38)
	parameters := fmt.Sprintf(`"logicalType":"decimal","precision":%d,"scale":%d`, precision, pick(g, 0, 2, precision))
	limit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
	largest := new(big.Int).Sub(limit, big.NewInt(1))

	// 0x2e35 has the bytes ".5".
	unscaled := func() *big.Int {
		n := pick(g, big.NewInt(pick[int64](g, 0, 1, -1, 53, 128, -128, -129, 1250)), big.NewInt(500), largest, new(big.Int).Neg(largest))
		if g.IntN(20) == 0 {
			n = pick(g, limit, big.NewInt(0x2e35))
		}
		g.doubtful = g.doubtful || n.CmpAbs(limit) >= 0
		return n
	}
	if g.IntN(2) == 0 {
		text := `{"type":"bytes",` + parameters + `}`
		return avroType{"bytes", text, func(b []byte) []byte { return appendDelimited(b, signed(unscaled(), 1)) }}
	}

	const size = 17
	name := g.name("D")
	text := fmt.Sprintf(`{"type":"fixed","name":%q,"size":%d,%s}`, name, size, parameters)
	return avroType{name, text, func(b []byte) []byte { return append(b, signed(unscaled(), size)...) }}
}

// signed returns a number in two's complement, in the first size from least on that holds it.
func signed(n *big.Int, least int) []byte {
	for size := least; ; size++ {
		half := new(big.Int).Lsh(big.NewInt(1), uint(8*size-1))
		if n.Cmp(half) < 0 && n.Cmp(new(big.Int).Neg(half)) >= 0 {
			return new(big.Int).Mod(n, half.Lsh(half, 1)).FillBytes(make([]byte, size))
		}
	}
}
