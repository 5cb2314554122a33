//go:build unix

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"os"
	"path/filepath"
	"syscall"

	"gregor/internal/base/vfs"
)

// giveToKafkasUser gives a new lock file to the user who has written Kafka's checkpoints. A process of root that is killed
// during its checks leaves only that file, and Kafka could not open it. The directory itself may belong to root.
func giveToKafkasUser(fsys vfs.FS, lock string) {
	for _, name := range []string{"recovery-point-offset-checkpoint", metadataLog} {
		info, err := fsys.Stat(filepath.Join(filepath.Dir(lock), name))
		if err != nil {
			continue
		}
		if owner, isKnown := info.Sys().(*syscall.Stat_t); isKnown {
			_ = os.Lchown(lock, int(owner.Uid), int(owner.Gid)) // Only root may do this, and only root needs it.
		}
		return
	}
}
