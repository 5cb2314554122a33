// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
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

func TestATableInAnotherCaseIsRefused(t *testing.T) {
	mem := vfs.NewMemWith(vfs.Rules{NameRules: vfs.NameRules{IgnoresCase: true}})
	assert.NoError(t, mem.MkdirAll("/lake/shop/orders/metadata"))
	allow := spelledAsOnDisk(mem, "/lake", func(string) error { return nil })

	assert.NoError(t, allow("/lake/shop/orders/metadata/v1.metadata.json"))
	for _, file := range []string{"/lake/shop/Orders/metadata", "/lake/Shop/orders/data/a.parquet"} {
		assert.Equal(t, file+" is refused", errors.Is(allow(file), vfs.ErrOtherSpelling), true)
	}
}
