// SPDX-License-Identifier: Apache-2.0

package loopdisk

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Disk is an ext4 on a loop device, whose image lies on a second such file system. While that one is frozen,
// the device takes no writes and the page cache above it still does, as with a network volume that stalls.
type Disk struct {
	// Path is where the disk is mounted.
	Path string

	t testing.TB
	// lower is the mount point of the second file system, and backing is the folder with its image.
	lower, backing string
}

// Config describes a disk.
type Config struct {
	// Folder gets the images and the mount points.
	Folder string
	// InMemory keeps the images in a tmpfs, so that other users of the machine's disk cannot make this one slow.
	InMemory bool
	// Kill is called when the test ends. It must not wait for a process, which can end only when its disk is thawed.
	Kill func()
}

// remove runs when its input ends, so that even a test that is killed leaves nothing frozen or mounted.
const remove = `read _
for m in "$1" "$2"; do mountpoint -q "$m" && fsfreeze -u "$m"; done
umount -l "$2" "$1" && { ! mountpoint -q "$3" || umount -l "$3"; }`

// New mounts a disk of 2 GiB until the test ends.
func New(t testing.TB, c Config) *Disk {
	d := &Disk{
		t: t, Path: filepath.Join(c.Folder, "disk"), lower: filepath.Join(c.Folder, "device"), backing: filepath.Join(c.Folder, "backing"),
	}
	remover := exec.Command("sh", "-c", remove, "sh", d.lower, d.Path, d.backing)
	remover.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := remover.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := remover.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Kill()
		_ = input.Close()
		if err := remover.Wait(); err != nil {
			t.Errorf("unmount %s: %v", d.Path, err)
		}
	})

	d.run("mkdir", "-p", d.backing)
	if c.InMemory {
		d.run("mount", "-t", "tmpfs", "-o", "size=3G", "tmpfs", d.backing)
	}
	mount := func(image, size, dir string) {
		d.run("mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-N", "4096", "-J", "size=4", image, size)
		d.run("mount", "-o", "loop,X-mount.mkdir", image, dir)
	}
	mount(filepath.Join(d.backing, "image"), "3G", d.lower)
	mount(filepath.Join(d.lower, "image"), "2G", d.Path)
	return d
}

func (d *Disk) run(command ...string) {
	d.t.Helper()
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v\n%s\nthis test needs root, loop devices and mkfs.ext4", strings.Join(command, " "), err, out)
	}
}

// These requests of ioctl are FIFREEZE and FITHAW.
const (
	freezeRequest = 0xc0045877
	thawRequest   = 0xc0045878
)

func (d *Disk) control(mount string, request uint) {
	f, err := os.Open(mount)
	if err != nil {
		d.t.Error(err)
		return
	}
	defer func() { _ = f.Close() }()

	var own, parent unix.Stat_t
	if unix.Fstat(int(f.Fd()), &own) != nil || unix.Stat(filepath.Dir(mount), &parent) != nil || own.Dev == parent.Dev {
		d.t.Errorf("%s is not mounted, and the machine's own file system must not be frozen", mount)
		return
	}
	if err := unix.IoctlSetInt(int(f.Fd()), request, 0); err != nil {
		d.t.Errorf("freeze or thaw %s: %v", mount, err)
	}
}

// Hang makes flushes wait.
func (d *Disk) Hang() (end func()) {
	d.control(d.lower, freezeRequest)
	return func() { d.control(d.lower, thawRequest) }
}

// Freeze makes all calls wait that change a file.
func (d *Disk) Freeze() (end func()) {
	d.control(d.Path, freezeRequest)
	return func() { d.control(d.Path, thawRequest) }
}

// CutPower mounts again what the device had when it began to hang, without anything that the page cache has. The disk must
// hang. release has to end that, and to wait until no process uses the disk.
func (d *Disk) CutPower(release func()) {
	image, left := filepath.Join(d.lower, "image"), filepath.Join(d.backing, "left")
	d.run("cp", "--sparse=always", image, left)
	release()

	d.run("umount", d.Path)
	d.run("mv", left, image)
	d.run("mount", "-o", "loop", image, d.Path)
}
