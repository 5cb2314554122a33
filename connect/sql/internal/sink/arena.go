// SPDX-License-Identifier: Apache-2.0

package sink

import "slices"

// arena lends slices for one batch and reuses their memory for the next, which spares the garbage collector most of its work.
type arena[T any] struct {
	block []T // Its length is the part that is lent. The rest is zero.
}

// take returns n zero values, which are valid until reset.
func (a *arena[T]) take(n int) []T {
	if len(a.block)+n > cap(a.block) {
		a.block = make([]T, 0, max(n, 2*cap(a.block))) // The earlier slices keep the old block.
	}
	start := len(a.block)
	a.block = a.block[:start+n]
	return slices.Clip(a.block[start:])
}

func (a *arena[T]) reset() {
	clear(a.block)
	a.block = a.block[:0]
}
