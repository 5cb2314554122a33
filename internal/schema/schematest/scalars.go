// SPDX-License-Identifier: Apache-2.0

package schematest

import "math"

// integer returns a signed number of so many bits.
func (g *generator) integer(bits int) int64 {
	unused := 64 - bits
	return pick(g, 0, 1, -1, 5, 1<<24+1, (1<<53+1)<<unused>>unused, math.MinInt64>>unused, math.MaxInt64>>unused, g.Int64()>>unused)
}

// quietNaN has the bits that Java writes.
var quietNaN = math.Float64frombits(0x7ff8 << 48)

func (g *generator) double() float64 {
	special := pick(g, quietNaN, math.Inf(1), math.Inf(-1), math.Copysign(0, -1))
	return pick(g, 0, 5, 0.1, 12.5, 1e60, 1<<53, -math.MaxFloat64, math.SmallestNonzeroFloat64, g.NormFloat64(), special)
}

func (g *generator) float() float32 {
	special := float32(pick(g, quietNaN, math.Inf(1), math.Inf(-1), math.Copysign(0, -1)))
	return pick(g, 0, 5, 0.1, 12.5, 1<<24, -math.MaxFloat32, math.SmallestNonzeroFloat32, float32(g.NormFloat64()), special)
}

// text returns strings that could be taken for a value of another type.
func (g *generator) text() string {
	return pick(g, "", "A", "ab", "5", "12.50", "NaN", "null", "2026-12-26", "2026-12-26T15:04:05Z", "\x00\"\\\n\u2028", "ÿé", "€😀")
}

func (g *generator) bytes() []byte {
	return []byte(pick(g, g.text(), "\xff\x00\x80"))
}

// keys returns the sorted keys of a map, of which some could be taken for the names of branches or fields.
func (g *generator) keys() (keys []string) {
	for _, key := range []string{"", "a/~b", "f1", "int", "map"} {
		if g.IntN(4) == 0 {
			keys = append(keys, key)
		}
	}
	return keys
}
