// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestADirectoryAsksBeforeEachAccess(t *testing.T) {
	s := assert.Must(InDirectory(t.TempDir(), func(string) error { return fs.ErrPermission }))
	ctx := t.Context()
	_, get := s.Store.Get(ctx, "f", 0, -1)
	_, list := s.Store.List(ctx, "", "", 1)

	for name, err := range map[string]error{
		"Get": get, "List": list, "Put": s.Store.Put(ctx, "f", strings.NewReader("x")),
		"Delete": s.Store.Delete(ctx, "f"), "Create": s.Creator.Create(ctx, "f", []byte("x")),
	} {
		assert.Equal(t, name+" is refused", errors.Is(err, fs.ErrPermission), true)
	}
}
