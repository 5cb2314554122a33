// SPDX-License-Identifier: Apache-2.0

package blockdev

import (
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// IdentityOf returns the identity of the file at a path. It is empty if the file is not one of the system.
func IdentityOf(path string, file fs.FileInfo) Identity {
	var stat unix.Statx_t
	if Of(file) == nil || unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &stat) != nil {
		return nil
	}

	identity := diskIdentity(fmt.Sprintf("/sys/dev/block/%d:%d", stat.Dev_major, stat.Dev_minor))
	if stat.Mask&unix.STATX_BTIME != 0 {
		identity["created"] = fmt.Sprintf("%d.%09d", stat.Btime.Sec, stat.Btime.Nsec)
	}
	return identity
}

// diskAttributes are the files in Linux's sysfs that name a disk: for virtio, NVMe, SCSI and the device mapper.
var diskAttributes = []string{"serial", "wwid", "device/wwid", "dm/uuid"}

// diskIdentity takes the directory of a disk or a partition in sysfs.
func diskIdentity(dir string) Identity {
	if _, err := os.Stat(dir + "/partition"); err == nil {
		dir += "/.." // The system must resolve this, because dir is a symbolic link.
	}

	identity := Identity{}
	for _, name := range diskAttributes {
		content, _ := os.ReadFile(dir + "/" + name) // Each kind of disk lacks most of them.
		if value := strings.TrimSpace(strings.ToValidUTF8(string(content), "?")); value != "" {
			identity[name] = value
		}
	}
	return identity
}
