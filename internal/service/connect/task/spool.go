// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
)

// A spool directory has a lock file in it while its task lives. One that can be locked was left by a crash.
const (
	spoolPrefix = "gregor-connect-spool-"
	spoolLock   = "lock"
)

// newSpoolName returns how the name of an attempt's directory begins. Its connect.Access needs that before the directory exists.
func newSpoolName() string { return spoolPrefix + rand.Text()[:10] }

func (a *attempt) SpoolDir() (string, error) {
	a.spoolMu.Lock()
	defer a.spoolMu.Unlock()
	if a.spool == "" {
		root := cmp.Or(a.rt.worker.String("gregor.connect.spool.dir"), os.TempDir())
		if err := os.MkdirAll(root, 0o700); err != nil {
			return "", err
		}
		removeOrphanedSpools(root)
		dir, err := os.MkdirTemp(root, cmp.Or(a.ownSpool, spoolPrefix))
		if err != nil {
			return "", err
		}
		if a.spoolLock, err = vfs.OS().Lock(filepath.Join(dir, spoolLock)); err != nil {
			return "", errors.Join(err, os.RemoveAll(dir))
		}
		a.spool = dir
	}
	files := filepath.Join(a.spool, "files")
	return files, os.MkdirAll(files, 0o700)
}

func (a *attempt) removeSpool() {
	a.spoolMu.Lock()
	defer a.spoolMu.Unlock()
	if a.spool == "" {
		return
	}
	if err := errors.Join(a.spoolLock.Close(), os.RemoveAll(a.spool)); err != nil {
		a.log.Warn("cannot remove the spool directory", "error", err)
	}
}

func removeOrphanedSpools(root string) {
	entries, _ := os.ReadDir(root)
	for _, entry := range entries {
		if !entry.IsDir() || !strings.HasPrefix(entry.Name(), spoolPrefix) {
			continue
		}
		dir := filepath.Join(root, entry.Name())
		if _, err := os.Stat(filepath.Join(dir, "files")); err != nil {
			continue // Its task has yet to lock it.
		}
		if info, err := os.Lstat(filepath.Join(dir, spoolLock)); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if lock, err := vfs.OS().Lock(filepath.Join(dir, spoolLock)); err == nil {
			_ = errors.Join(lock.Close(), os.RemoveAll(dir)) // The next task tries again.
		}
	}
}
