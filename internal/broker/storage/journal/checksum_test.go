// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

func TestJoinedChecksumEqualsThatOfAllBytes(t *testing.T) {
	source := rand.NewChaCha8([32]byte{1})
	all := make([]byte, 17<<20)
	_, _ = source.Read(all)

	random := rand.New(source)
	sizes := []int{0, 1, joinFrom - 1, joinFrom, 1<<16 - 1, 1 << 16, 1 << 24, 1<<24 + 257}
	for range 300 {
		sizes = append(sizes, random.IntN(1<<20))
	}

	for _, size := range sizes {
		split := random.IntN(100)
		second := all[split : split+size]
		got := Checksum(0).Add(all[:split]).AddSummed(second, Checksum(0).Add(second))
		if want := crc32.Checksum(all[:split+size], castagnoli); uint32(got) != want {
			t.Fatalf("%d and %d bytes: the checksum is %#x, want %#x", split, size, got, want)
		}
	}
}

func BenchmarkChecksumOfABatch(b *testing.B) {
	batch := make([]byte, 16_000)
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			Checksum(1).Add(batch)
		}
	})
	b.Run("joined", func(b *testing.B) {
		for b.Loop() {
			Checksum(1).AddSummed(batch, 2)
		}
	})
}
