// SPDX-License-Identifier: Apache-2.0

//go:build unix

package objstore_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/objstore"
	"gregor/internal/base/vfs"
)

func TestOnlyANewPrivateDirectoryIsClosed(t *testing.T) {
	shared := t.TempDir()
	if err := os.Chmod(shared, 0o755); err != nil {
		t.Fatal(err)
	}

	for root, want := range map[string]os.FileMode{shared: 0o755, filepath.Join(t.TempDir(), "parent", "new"): 0o700} {
		store := objstore.PrivateDirectory(vfs.OS(), root)
		for _, key := range []string{"a/b", "c"} {
			if err := store.Put(t.Context(), key, strings.NewReader("record")); err != nil {
				t.Fatal(err)
			}
		}

		info, err := os.Stat(root)
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has the mode %o, want %o", root, got, want)
		}
	}
}
