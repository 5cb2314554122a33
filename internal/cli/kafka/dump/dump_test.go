// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPathWithAComma(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a,b-checkpoint")
	if err := os.WriteFile(path, []byte("0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err := Files(&out, &out, Options{}, path)
	if want := "Dumping " + path + "\n0\n"; err != nil || out.String() != want {
		t.Errorf("printed %q (%v), want %q", out.String(), err, want)
	}
}
