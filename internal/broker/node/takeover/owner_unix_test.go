//go:build unix

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestKafkaCanOpenTheLockFileOfRoot(t *testing.T) {
	const kafkasUser = 1234
	dir := t.TempDir()
	assert.NoError(t, os.Mkdir(filepath.Join(dir, metadataLog), 0o700))
	if err := os.Chown(filepath.Join(dir, metadataLog), kafkasUser, kafkasUser); err != nil {
		t.Skip("only root can give a file to another user:", err)
	}

	held := locks{fs: vfs.OS()}
	defer held.release()
	assert.NoError(t, held.take(dir))
	assert.Equal(t, "the owner", assert.Must(os.Stat(filepath.Join(dir, lockName))).Sys().(*syscall.Stat_t).Uid, kafkasUser)
}
