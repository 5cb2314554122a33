// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"gregor/internal/testing/assert"
)

// TestSyncsWhole: which file systems are synced with syncfs.
func TestSyncsWhole(t *testing.T) {
	t.Parallel()
	const fuse, tmpfs, nfs, p9, zfs = 0x65735546, 0x01021994, 0x6969, 0x01021997, 0x2fc12fc1
	for _, c := range []struct {
		name string
		m    mounted
		want bool
	}{
		{"ext4", mounted{unix.EXT4_SUPER_MAGIC, 5, 8, "rw,errors=remount-ro", false}, true},
		{"ext4 on a new kernel", mounted{unix.EXT4_SUPER_MAGIC, 6, 1, "rw", false}, true},
		{"ext4 before errors were reported", mounted{unix.EXT4_SUPER_MAGIC, 5, 7, "rw", false}, false},
		{"ext4 on an old kernel", mounted{unix.EXT4_SUPER_MAGIC, 4, 18, "rw", false}, false},
		{"ext4 with another mounted below", mounted{unix.EXT4_SUPER_MAGIC, 6, 1, "rw", true}, false},
		{"XFS", mounted{unix.XFS_SUPER_MAGIC, 6, 1, "rw,inode64,logbufs=8", false}, true},
		{"XFS with a log device", mounted{unix.XFS_SUPER_MAGIC, 6, 1, "rw,logdev=/dev/sdb", false}, true},
		{"XFS with a realtime device", mounted{unix.XFS_SUPER_MAGIC, 6, 1, "rw,rtdev=/dev/sdb", false}, false},
		{"overlayfs", mounted{unix.OVERLAYFS_SUPER_MAGIC, 6, 1, "rw", false}, false},
		{"btrfs", mounted{unix.BTRFS_SUPER_MAGIC, 6, 1, "rw", false}, false},
		{"ZFS", mounted{zfs, 6, 1, "rw", false}, false},
		{"FUSE", mounted{fuse, 6, 1, "rw", false}, false},
		{"tmpfs", mounted{tmpfs, 6, 1, "rw", false}, false},
		{"NFS", mounted{nfs, 6, 1, "rw", false}, false},
		{"9p", mounted{p9, 6, 1, "rw", false}, false},
	} {
		if got := c.m.syncsWhole(); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestFindMount(t *testing.T) {
	t.Parallel()
	const mounts = `22 1 259:1 / / rw,relatime shared:1 - ext4 /dev/nvme0n1p1 rw,errors=remount-ro
23 22 0:21 / /proc rw - proc proc rw
40 22 8:16 /sub /srv/my\040data rw,noatime shared:3 master:4 - xfs /dev/sdb rw,rtdev=/dev/sdc
41 40 8:32 / /srv/my\040data/orders-0 rw - ext4 /dev/sdd rw
`
	for _, c := range []struct {
		id, path, options string
		below, ok         bool
	}{
		{"22", "/var/lib/gregor", "rw,errors=remount-ro", false, true},
		{"22", "/srv", "rw,errors=remount-ro", true, true},
		{"22", "/", "rw,errors=remount-ro", true, true},
		{"40", "/srv/my data", "rw,rtdev=/dev/sdc", true, true},
		{"40", "/srv/my data/orders-1", "rw,rtdev=/dev/sdc", false, true},
		{"41", "/srv/my data/orders-0", "rw", false, true}, // its own mount is not below it
		{"4", "/var", "", false, false},
		{"", "/var", "", false, false},
	} {
		if options, below, ok := findMount(mounts, c.id, c.path); options != c.options || below != c.below || ok != c.ok {
			t.Errorf("%+v: %q %v %v", c, options, below, ok)
		}
	}
	if id := mountIDOf("pos:\t0\nflags:\t0100000\nmnt_id:\t28\nino:\t2\n"); id != "28" {
		t.Errorf("%q", id)
	}
}

// TestLockDecides: the properties of a real directory are parsed.
func TestLockDecides(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var st unix.Statfs_t
	assert.NoError(t, unix.Statfs(dir, &st))
	f := &osFS{}
	l := assert.Must(f.Lock(filepath.Join(dir, ".lock")))
	defer func() { assert.NoError(t, l.Close()) }()
	err := f.SyncFS(dir)
	switch uint32(st.Type) {
	case unix.EXT4_SUPER_MAGIC:
		if err != nil {
			t.Errorf("ext4 is not synced as a whole: %v", err)
		}
		if f.CacheID(dir) == "" {
			t.Error("ext4 has no cache id")
		}
	case unix.OVERLAYFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		if err == nil {
			t.Error("synced as a whole")
		}
	default:
		t.Skipf("the temporary directory is on a file system of type %#x", st.Type)
	}
	if id := f.CacheID(dir); id != f.CacheID(dir) {
		t.Error("the cache id changes")
	}
}
