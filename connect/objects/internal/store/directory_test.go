// SPDX-License-Identifier: Apache-2.0

package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func openDirectory(t *testing.T, root, connector string) Store {
	t.Helper()
	s, err := OpenDirectory(t.Context(), connect.Config{"name": connector, "topics.dir": root}, testNaming)
	assert.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	return s
}

func wantFile(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s has %q (%v), want %q", path, got, err, want)
	}
}

func TestDirectory(t *testing.T) {
	t.Parallel()
	root := filepath.Join(t.TempDir(), "new", "topics")
	checkRenamingStore(t, openDirectory(t, root, "sink"), openDirectory(t, root, "sink"))
	wantFile(t, filepath.Join(root, "day=1", "orders+1+0000+0004.json"), "first")
	wantFile(t, filepath.Join(root, "day=1", "orders+1+0005+0009.json"), "second")
}

func TestClaimLeavesOtherConnectorsAlone(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	one := openDirectory(t, root, "one")
	assert.NoError(t, one.Claim(t.Context(), orders))
	assert.NoError(t, openDirectory(t, root, "two").Claim(t.Context(), orders))
	assert.NoError(t, one.Put(t.Context(), object(0, 4), contentOf("first")))
}

func TestDirectoryOutsideTheAllowedPaths(t *testing.T) {
	t.Parallel()
	ctx := connect.WithAccess(t.Context(), connect.Access{Paths: []string{t.TempDir()}})
	root := filepath.Join(t.TempDir(), "topics")
	s, err := OpenDirectory(ctx, connect.Config{"topics.dir": root}, testNaming)
	if !errors.Is(err, connect.ErrNotAllowed) {
		t.Errorf("open: %v, want %v", err, connect.ErrNotAllowed)
	}
	if err := s.Claim(ctx, orders); !errors.Is(err, connect.ErrNotAllowed) {
		t.Errorf("claim: %v, want %v", err, connect.ErrNotAllowed)
	}
	if _, err := os.Stat(root); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("stat of the refused directory: %v, want %v", err, fs.ErrNotExist)
	}
}
