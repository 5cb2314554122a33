// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"hash/crc32"
	"sync"
)

// Checksum is the CRC-32C of the bytes that were added to it. The zero value is that of no bytes.
type Checksum uint32

// Add reads further bytes.
func (c Checksum) Add(b []byte) Checksum { return Checksum(crc32.Update(uint32(c), castagnoli, b)) }

// joinFrom is the size from which multiplying is quicker than reading.
const joinFrom = 4 << 10

// AddSummed adds bytes whose own checksum is known, and does not read them unless they are few. A CRC is the remainder of
// a polynomial, so appending n bytes multiplies the earlier one by x to the power of 8n.
func (c Checksum) AddSummed(b []byte, sum Checksum) Checksum {
	if len(b) < joinFrom {
		return c.Add(b)
	}

	factors := lengthFactors()
	for place, n := 0, uint32(len(b)); n > 0; place, n = place+1, n>>8 {
		c = multiply(c, factors[place][byte(n)])
	}
	return c ^ sum
}

// lengthFactors has x to the power of 8n for each value n that one byte of a length can stand for.
var lengthFactors = sync.OnceValue(func() *[4][256]Checksum {
	const one Checksum = 1 << 31 // The highest bit is the lowest coefficient.
	var factors [4][256]Checksum
	step := one >> 8
	for place := range factors {
		factor := one
		for digit := range factors[place] {
			factors[place][digit] = factor
			factor = multiply(factor, step)
		}
		step = factor
	}
	return &factors
})

// multiply returns the product of two polynomials modulo Castagnoli's. It uses masks, because branches would be unpredictable.
func multiply(a, b Checksum) (product Checksum) {
	for range 32 {
		product ^= b & -(a >> 31)
		a <<= 1
		b = b>>1 ^ crc32.Castagnoli&-(b&1)
	}
	return product
}
