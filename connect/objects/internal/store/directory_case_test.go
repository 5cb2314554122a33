// SPDX-License-Identifier: Apache-2.0

package store

import (
	"errors"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestDirectoryRefusesANameInAnotherCase(t *testing.T) {
	t.Parallel()
	root, names := t.TempDir(), vfs.NewMemWith(vfs.Rules{NameRules: vfs.NameRules{IgnoresCase: true}})
	assert.NoError(t, names.MkdirAll(filepath.Join(root, "country=US")))
	files := localFiles{root: root, names: names}

	for name, refused := range map[string]bool{"country=US": false, "country=us": true} {
		dir := filepath.Join(root, name)
		for _, err := range []error{files.mkdirAll(t.Context(), dir), files.list(t.Context(), dir, "", func(fileInfo) {})} {
			assert.Equal(t, name+" fails", err != nil, refused)
			assert.Equal(t, name+" has another spelling", errors.Is(err, vfs.ErrOtherSpelling), refused)
		}
	}
}
