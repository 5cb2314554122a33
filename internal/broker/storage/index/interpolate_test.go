// SPDX-License-Identifier: Apache-2.0

package index

import (
	"bytes"
	"encoding/binary"
	"testing"

	"gregor/internal/testing/seeds"
)

func TestInterpolationEqualsBisection(t *testing.T) {
	random := seeds.Random(t)
	for range 100 {
		var file []byte
		var offset, spread int64 = 0, 1
		for i := range random.Int64N(1 << random.IntN(14)) {
			if random.IntN(500) == 0 {
				spread = 1 << random.IntN(16)
			}
			offset += 1 + random.Int64N(spread)
			file = binary.BigEndian.AppendUint64(file, uint64(offset<<32|i))
		}

		const base = 1000
		r, next := bytes.NewReader(file), base+offset+1+random.Int64N(offset+1)
		for range 100 {
			target := base + random.Int64N(next-base)>>random.IntN(12)
			want, wantOK, _ := LookupFile(r, r.Size(), base, target)
			if got, ok, err := InterpolateFile(r, r.Size(), base, next, target, nil); got != want || ok != wantOK || err != nil {
				t.Fatalf("offset %d: got %v, %t, %v; want %v, %t", target, got, ok, err, want, wantOK)
			}
		}
	}
}
