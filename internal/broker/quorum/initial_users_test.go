// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
)

// Other users of the machine cannot read the keys of the first users.
func TestWriteUsersRestrictsDirectory(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no permissions of this kind")
	}
	dir := filepath.Join(t.TempDir(), "__cluster_metadata-0")
	alice := meta.ScramRecord{
		ScramUser: meta.ScramUser{Name: "alice", Mechanism: 1},
		Scram:     meta.Scram{Salt: meta.Secret("s"), StoredKey: meta.Secret("k"), ServerKey: meta.Secret("v"), Iterations: 4096},
	}
	if err := WriteUsers(vfs.OS(), dir, []meta.ScramRecord{alice}); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(dir)
	if err != nil {
		t.Fatal(err)
	}
	if p := info.Mode().Perm(); p != 0o700 {
		t.Errorf("permissions are %o", p)
	}
	users, err := ReadUsers(vfs.OS(), dir)
	if err != nil || len(users) != 1 || users[0].Name != "alice" {
		t.Errorf("read %v: %v", users, err)
	}
}
