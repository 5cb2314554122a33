// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/cli/kafka/java"
)

// FuzzDump gives the readers of files any bytes: none may panic, and damage is
// an error or a complaint.
func FuzzDump(f *testing.F) {
	for i, path := range []string{"testdata/log/00000000000000000000.log", "testdata/offsets/00000000000000000000.log", "testdata/snapshot/00000000000000000028.snapshot"} {
		raw, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint8(i), raw)
	}
	ends := []string{".log", ".index", ".timeindex", ".snapshot", ".txnindex"}
	f.Fuzz(func(t *testing.T, kind uint8, raw []byte) {
		path := filepath.Join(t.TempDir(), "00000000000000000000")
		for _, end := range []string{".log", ends[int(kind)%len(ends)]} {
			if err := os.WriteFile(path+end, raw, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		e := &Env{Out: io.Discard, Err: io.Discard}
		err := runDumpLog(t.Context(), e, []string{"--offsets-decoder", "--files", path + ends[int(kind)%len(ends)]})
		if err != nil && !java.IsExit(err) {
			t.Fatal(err)
		}
	})
}
