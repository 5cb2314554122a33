// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// If syncfs returns 0, the data may still not be on disk:
//
//	overlayfs        does not report write-back errors of the file system below
//	read-only        nothing is written, and some kernels return 0; ext4 remounts a
//	                 file system read-only after an error of its journal
//	XFS              the device's cache is not flushed when only allocated blocks
//	                 were overwritten
//	FUSE             the server does not get the request
//	before Linux 5.8 no write-back error is reported at all
//
// On ext4 and XFS, an fdatasync of any regular file, even without dirty pages, fails if the
// file system was shut down, and otherwise flushes the device's cache. So there a syncfs
// followed by an fdatasync is enough. No other file system guarantees that.

// mounted has the properties that determine whether syncfs can be used for a directory.
type mounted struct {
	magic          uint32 // statfs's type
	major, minor   int    // of the kernel
	options        string // of the file system, as in mountinfo
	hasMountsBelow bool   // other file systems lie below the directory
}

// syncsWhole returns whether syncfs followed by fdatasync makes everything below the
// directory durable, or returns an error.
func (m mounted) syncsWhole() bool {
	if m.major < 5 || (m.major == 5 && m.minor < 8) || m.hasMountsBelow {
		return false
	}
	switch m.magic {
	case unix.EXT4_SUPER_MAGIC:
		return true
	case unix.XFS_SUPER_MAGIC:
		// One fdatasync flushes one device, and the data may be on two.
		return !strings.Contains(","+m.options, ",rtdev=")
	}
	return false
}

func syncsWhole(dir *os.File) bool {
	var st unix.Statfs_t
	var un unix.Utsname
	if err := retry(func() error { return unix.Fstatfs(int(dir.Fd()), &st) }); err != nil || unix.Uname(&un) != nil {
		return false
	}
	m := mounted{magic: uint32(st.Type)}
	if _, err := fmt.Sscanf(unix.ByteSliceToString(un.Release[:]), "%d.%d", &m.major, &m.minor); err != nil {
		return false
	}
	info, err := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", dir.Fd()))
	if err != nil {
		return false
	}
	path, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", dir.Fd()))
	if err != nil {
		return false
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return false
	}
	var ok bool
	m.options, m.hasMountsBelow, ok = findMount(string(mounts), mountIDOf(string(info)), path)
	return ok && m.syncsWhole()
}

func isOverlay(dir *os.File) bool {
	var st unix.Statfs_t
	err := retry(func() error { return unix.Fstatfs(int(dir.Fd()), &st) })
	return err == nil && uint32(st.Type) == unix.OVERLAYFS_SUPER_MAGIC
}

// mountIDOf returns the mount id of a descriptor from its fdinfo.
func mountIDOf(fdinfo string) string {
	for line := range strings.Lines(fdinfo) {
		if id, ok := strings.CutPrefix(line, "mnt_id:"); ok {
			return strings.TrimSpace(id)
		}
	}
	return ""
}

// findMount finds a mount in mountinfo. It returns the options of its file system, and
// whether others are mounted below path. A line is
//
//	36 35 98:0 /root /mount/point rw,noatime master:1 - ext4 /dev/sda1 rw,errors=continue
//
// with any number of fields before the dash.
func findMount(mountinfo, id, path string) (options string, hasMountsBelow, ok bool) {
	below := strings.TrimSuffix(path, "/") + "/"
	for line := range strings.Lines(mountinfo) {
		before, after, _ := strings.Cut(strings.TrimSpace(line), " - ")
		fields, of := strings.Fields(before), strings.Fields(after)
		if len(fields) < 5 || len(of) < 3 {
			continue
		}
		if fields[0] == id {
			options, ok = of[2], true
		}
		if strings.HasPrefix(unescapeMount(fields[4]), below) {
			hasMountsBelow = true
		}
	}
	return options, hasMountsBelow, ok
}

// unescapeMount decodes the escapes of mountinfo for spaces, tabs, newlines and
// backslashes, such as \040.
func unescapeMount(s string) string {
	var b strings.Builder
	for {
		i := strings.IndexByte(s, '\\')
		if i < 0 || i+4 > len(s) {
			return b.String() + s
		}
		b.WriteString(s[:i])
		if c, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
			b.WriteByte(byte(c))
			s = s[i+4:]
		} else {
			b.WriteByte('\\')
			s = s[i+1:]
		}
	}
}

func (r *root) sync() error {
	if err := retry(func() error { return unix.Syncfs(int(r.dir.Fd())) }); err != nil {
		return &fs.PathError{Op: "syncfs", Path: r.dir.Name(), Err: err}
	}
	if err := retry(func() error { return unix.Fdatasync(int(r.lock.Fd())) }); err != nil {
		return &fs.PathError{Op: "fdatasync", Path: r.lock.Name(), Err: err}
	}
	return nil
}

// cacheID returns the boot id and an id of the mounted file system. For ext4 and XFS, the
// latter is the inode of its directory in /sys/fs: the kernel creates a new one with each
// mount, but not with bind mounts of containers and remounts. For others it is the unique
// mount id (Linux 6.8), which changes when a container is restarted. Device numbers and
// older mount ids are reused.
func cacheID(dir string) string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	id := strings.TrimSpace(string(boot))
	var st unix.Stat_t
	if retry(func() error { return unix.Stat(dir, &st) }) == nil {
		dev, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev)))
		for _, kind := range []string{"ext4", "xfs"} {
			var of unix.Stat_t
			if err == nil && retry(func() error { return unix.Stat(filepath.Join("/sys/fs", kind, filepath.Base(dev)), &of) }) == nil {
				return fmt.Sprintf("%s %s %d", id, kind, of.Ino)
			}
		}
	}
	var stx unix.Statx_t
	err = retry(func() error { return unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_MNT_ID_UNIQUE, &stx) })
	// qemu-user passes on the mask but not the id, and 0 would make all mounts look the same.
	if err != nil || stx.Mask&unix.STATX_MNT_ID_UNIQUE == 0 || stx.Mnt_id == 0 {
		return ""
	}
	return fmt.Sprintf("%s mount %d", id, stx.Mnt_id)
}
