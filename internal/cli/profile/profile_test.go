// SPDX-License-Identifier: Apache-2.0

package profile

import (
	"errors"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestAProfileInAnotherCaseIsRefused(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMemWith(vfs.Rules{NameRules: vfs.NameRules{IgnoresCase: true}})
	assert.NoError(t, mem.MkdirAll("/profiles"))
	assert.NoError(t, vfs.WriteFileAtomic(mem, "/profiles/prod.properties", nil))

	for name, refused := range map[string]bool{"prod": false, "test": false, "Prod": true} {
		assert.Equal(t, name+" is refused", errors.Is(Dir("/profiles").checkSpelling(mem, name), vfs.ErrOtherSpelling), refused)
	}
}
