// SPDX-License-Identifier: Apache-2.0

// Package javahash has the hash of Java's strings and the order of Java's HashMap. Kafka's choice of a coordinator, the stored keys of
// Connect, Debezium's records and the output of Kafka's tools depend on them.
package javahash

import (
	"cmp"
	"slices"
	"unicode"
	"unicode/utf16"
)

// DefaultCapacity is that of a HashMap for which none is given.
const DefaultCapacity = 16

// String is String.hashCode: s[0]*31^(n-1) + ... + s[n-1] over UTF-16 code units.
func String(s string) int32 {
	var h int32
	for _, r := range s {
		if high, low := utf16.EncodeRune(r); high != unicode.ReplacementChar {
			h, r = 31*h+high, low
		}
		h = 31*h + r
	}
	return h
}

// Bucket returns the place of a hash in a HashMap whose number of buckets is size, a power of two.
func Bucket(hash int32, size int) uint32 {
	h := uint32(hash)
	return (h ^ h>>16) & uint32(size-1)
}

// Order returns items in the order in which a HashMap of an initial capacity returns them: by bucket, and by insertion within a
// bucket. That order is the same in every run, so scripts may rely on it.
func Order[T any](items []T, capacity int, hash func(T) int32) []T {
	size := 1
	for size < capacity || len(items)*4 > size*3 {
		size *= 2
	}

	out := slices.Clone(items)
	slices.SortStableFunc(out, func(a, b T) int { return cmp.Compare(Bucket(hash(a), size), Bucket(hash(b), size)) })
	return out
}
