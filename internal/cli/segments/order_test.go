// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/protocol/batch"
)

func TestVerifyChecksTheOrderOfBatches(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name        string
		bases       []int64 // of batches with two offsets each, in a segment that begins at 100
		epochs      []int32
		nextSegment int64
		want        []int64 // the base offsets that are reported
	}{
		{"no gaps", []int64{100, 102, 104}, []int32{0, 0, 1}, 106, nil},
		{"gaps of compaction", []int64{110, 120, 122}, []int32{0, 0, 0}, 200, nil},
		{"an offset that fell", []int64{100, 102, 100, 106}, []int32{0, 0, 0, 0}, -1, []int64{100}},
		{"an offset that rose", []int64{100, 230, 104, 106}, []int32{0, 0, 0, 0}, -1, []int64{230}},
		{"the first offset rose", []int64{228, 102}, []int32{0, 0}, -1, []int64{228}},
		{"the first offset fell", []int64{36, 102}, []int32{0, 0}, -1, []int64{36}},
		{"the last offset rose", []int64{100, 103}, []int32{0, 0}, 104, []int64{103}},
		{"an epoch that fell", []int64{100, 102, 104}, []int32{3, 1, 3}, -1, []int64{102}},
	} {
		var content []byte
		for i, base := range c.bases {
			b := batch.NewBuilder(batch.None)
			b.SetBaseOffset(base)
			b.SetLastOffset(base + 1)
			b.SetLeaderEpoch(c.epochs[i])
			v, err := b.Bytes()
			if err != nil {
				t.Fatal(err)
			}
			content = append(content, v...)
		}
		path := filepath.Join(t.TempDir(), "00000000000000000100.log")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		found, err := verifySegment(path, c.nextSegment, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		var got []int64
		for _, d := range found {
			got = append(got, d.Offset)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: damage = %v, want it at offsets %v", c.name, found, c.want)
		}
	}
}
