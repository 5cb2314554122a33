// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// disk is a node's ext4 on a loop device, whose image lies on a second such file system. While that one is frozen,
// the device takes no writes and the page cache above it still does, as with a network volume that stalls.
type disk struct {
	t            testing.TB
	lower, upper string // the mount points
}

// removeDisk runs when its input ends, so that even a test that is killed leaves nothing frozen or mounted.
const removeDisk = `read _
for m in "$1" "$2"; do mountpoint -q "$m" && fsfreeze -u "$m"; done
umount -l "$2" "$1" "$3"`

// newDisk moves the node's log directory to a new disk.
func newDisk(n *node) *disk {
	t, lab := n.c.t, n.c.lab
	d := &disk{t: t, lower: filepath.Join(n.dir, "device"), upper: filepath.Join(n.dir, "disk")}
	n.data = filepath.Join(d.upper, "data")

	memory := filepath.Join(n.dir, "memory")
	remover := exec.Command("sh", "-c", removeDisk, "sh", d.lower, d.upper, memory)
	remover.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := remover.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := remover.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if n.process != nil {
			n.signal(syscall.SIGKILL) // It can end only when its disk is thawed.
		}
		input.Close()
		if err := remover.Wait(); err != nil {
			t.Errorf("unmount the disk of node %d: %v", n.id, err)
		}
	})

	// The lowest layer is memory, so that other users of the machine's disk cannot make this one slow.
	lab.run("mount", "-t", "tmpfs", "-o", "size=3G,X-mount.mkdir", "tmpfs", memory)
	mount := func(image, size, dir string) {
		lab.run("mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-N", "4096", "-J", "size=4", image, size)
		lab.run("mount", "-o", "loop,X-mount.mkdir", image, dir)
	}
	mount(filepath.Join(memory, "image"), "3G", d.lower)
	mount(filepath.Join(d.lower, "image"), "2G", d.upper)
	return d
}

// These requests of ioctl are FIFREEZE and FITHAW.
const (
	freezeRequest = 0xc0045877
	thawRequest   = 0xc0045878
)

func (d *disk) control(mount string, request uint) {
	f, err := os.Open(mount)
	if err != nil {
		d.t.Error(err)
		return
	}
	defer f.Close()

	var own, parent unix.Stat_t
	if unix.Fstat(int(f.Fd()), &own) != nil || unix.Stat(filepath.Dir(mount), &parent) != nil || own.Dev == parent.Dev {
		d.t.Errorf("%s is not mounted, and the machine's own file system must not be frozen", mount)
		return
	}
	if err := unix.IoctlSetInt(int(f.Fd()), request, 0); err != nil {
		d.t.Errorf("freeze or thaw %s: %v", mount, err)
	}
}

// hang makes flushes wait.
func (d *disk) hang() (end func()) {
	d.control(d.lower, freezeRequest)
	return func() { d.control(d.lower, thawRequest) }
}

// freeze makes all calls wait that change a file.
func (d *disk) freeze() (end func()) {
	d.control(d.upper, freezeRequest)
	return func() { d.control(d.upper, thawRequest) }
}

// crawl lets the device work for a moment every 1.2 s. A sync may need several of these moments.
func (d *disk) crawl() (end func()) {
	return repeat(d.t, 2*time.Millisecond, func(context.Context) {
		resume := d.hang()
		time.Sleep(1200 * time.Millisecond)
		resume()
	})
}

// fill takes all free blocks, and goes on taking those that are freed.
func (d *disk) fill() (end func()) {
	var size int64
	return d.occupy(func(dir string) error {
		f, err := os.OpenFile(filepath.Join(dir, "blocks"), os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer f.Close()

		for err == nil || errors.Is(err, syscall.EINTR) {
			const step = 64 << 20
			if err = unix.Fallocate(int(f.Fd()), 0, size, step); err == nil {
				size += step
			}
		}
		return err // The call that fails keeps the blocks that it has found.
	})
}

// useUpInodes is fill for inodes.
func (d *disk) useUpInodes() (end func()) {
	files := 0
	return d.occupy(func(dir string) error {
		for ; ; files++ {
			if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(files)), nil, 0o600); err != nil {
				return err
			}
		}
	})
}

// occupy plays another program that fills a directory of the disk again and again.
func (d *disk) occupy(fill func(dir string) error) (end func()) {
	dir, err := os.MkdirTemp(d.upper, "other")
	if err != nil {
		d.t.Fatal(err)
	}
	step := func(context.Context) {
		if err := fill(dir); !errors.Is(err, syscall.ENOSPC) {
			d.t.Errorf("fill %s: %v, want a full disk", dir, err)
		}
	}

	step(d.t.Context())
	stop := repeat(d.t, 200*time.Millisecond, step)
	return func() {
		stop()
		if err := os.RemoveAll(dir); err != nil {
			d.t.Error(err)
		}
	}
}
