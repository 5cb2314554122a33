// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/protocol/batch"
)

func TestVerifyReadsCompressedRecords(t *testing.T) {
	t.Parallel()
	for missing, want := range map[int]int{0: 0, 10: 1} {
		b := batch.NewBuilder(batch.Gzip)
		b.Append(1, nil, []byte("value"))
		v, _ := b.Bytes()
		v = v[:len(v)-missing]
		binary.BigEndian.PutUint32(v[8:], uint32(len(v)-batch.LogOverhead))
		v.UpdateCRC()
		path := filepath.Join(t.TempDir(), "00000000000000000000.log")
		if err := os.WriteFile(path, v, 0o600); err != nil {
			t.Fatal(err)
		}

		if found, err := verifySegment(path, -1, io.Discard); len(found) != want || err != nil {
			t.Errorf("gzip without its last %d bytes: damage = %v (%v), want %d", missing, found, err, want)
		}
	}
}
