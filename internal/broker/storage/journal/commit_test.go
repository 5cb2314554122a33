// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"bytes"
	"testing"

	"gregor/internal/testing/seeds"
)

func TestRemovedEntriesLeaveNoTrace(t *testing.T) {
	rng := seeds.Random(t)
	var got, want Buffer
	for range 200 {
		got.Reset()
		want.Reset()
		var removed []Span
		count := 1 + rng.IntN(8)
		kept := rng.IntN(count)
		for i := range count {
			e := Entry{Log: "t-0", Position: rng.Uint32(), Bytes: bytes.Repeat([]byte{byte(1 + i)}, rng.IntN(4*joinFrom))}
			from, sum := got.End(), Checksum(0).Add(e.Bytes)
			got.Add(e, sum, MaxCommitBytes)
			if i == kept || rng.IntN(2) == 0 {
				want.Add(e, sum, MaxCommitBytes)
			} else {
				removed = append(removed, Span{from, got.End()})
			}
		}

		got.Remove(removed)
		if !bytes.Equal(got.seal(1, 2), want.seal(1, 2)) {
			t.Fatalf("without %v, the commit differs from one that never had those entries", removed)
		}
	}
}
