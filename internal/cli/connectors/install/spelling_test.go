// SPDX-License-Identifier: Apache-2.0

package install

import (
	"errors"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/testing/assert"
)

func TestASecondSpellingReplacesNoPlugin(t *testing.T) {
	mem := vfs.NewMemWith(vfs.Rules{NameRules: vfs.NameRules{IgnoresCase: true}})
	assert.NoError(t, mem.MkdirAll(filepath.Join("/java", plugindir.PluginsFolder, "mongo")))
	for name, refused := range map[string]bool{"mongo": false, "Mongo": true, "Other": false} {
		assert.Equal(t, name+" is refused", errors.Is(checkSpelling(mem, "/java", name), vfs.ErrOtherSpelling), refused)
	}
}
