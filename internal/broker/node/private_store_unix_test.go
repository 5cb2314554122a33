// SPDX-License-Identifier: Apache-2.0

//go:build unix

package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestOnlyASecuredNodeCreatesPrivateStores(t *testing.T) {
	ordinary := filepath.Join(t.TempDir(), "ordinary") // Its mode depends on the umask.
	assert.NoError(t, vfs.OS().MkdirAll(ordinary))

	for setting, want := range map[string]os.FileMode{
		"num.partitions=1": assert.Must(os.Stat(ordinary)).Mode().Perm(),
		"authorizer.class.name=" + config.StandardAuthorizer: 0o700,
	} {
		settings := assert.Must(config.Load(config.Options{Overrides: []string{setting}}))
		n := &Node{cfg: Config{FS: vfs.OS()}, live: config.NewLive(settings)}

		dir := filepath.Join(t.TempDir(), "store")
		store := assert.Must(n.openStore(config.ObjectStore{URL: dir, Directory: dir}))
		assert.NoError(t, store.Put(t.Context(), "a/b", strings.NewReader("record")))
		assert.Equal(t, "mode of the store with "+setting, assert.Must(os.Stat(dir)).Mode().Perm(), want)
	}
}
