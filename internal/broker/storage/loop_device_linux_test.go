// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"gregor/internal/base/vfs"
)

// disk is a file system on a loop device whose image is in memory.
type disk struct {
	kind       string
	journal    int64 // DirConfig.JournalBytes
	journalDir string
	compresses bool // The journal compresses every commit that shrinks.
	tails      *TailPool
	tmp        string
	image      *os.File
	device     string
	mounted    []string // under tmp, in order
}

// newDisk needs root, loop devices and mkfs for the kind; otherwise it skips the test.
func newDisk(t *testing.T, kind string) *disk {
	t.Helper()
	fd, err := unix.MemfdCreate("disk", unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		t.Skip(err)
	}
	return newDiskOn(t, kind, os.NewFile(uintptr(fd), "disk"), diskSize)
}

func newDiskOn(t *testing.T, kind string, image *os.File, size int64) *disk {
	t.Helper()
	d := &disk{kind: kind, tmp: t.TempDir(), image: image}
	t.Cleanup(func() { _ = d.image.Close() })
	if os.Geteuid() != 0 {
		t.Skip("mounting a loop device needs root")
	}
	for _, dir := range []string{"fs", "overlay"} {
		if err := os.Mkdir(d.path(dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.image.Truncate(size); err != nil {
		t.Fatal(err)
	}
	below, force := kind, "-f"
	if kind == "overlay" {
		below = "ext4"
	}
	if below == "ext4" {
		force = "-F"
	}
	if out, err := d.run("mkfs."+below, "-q", force, imagePath(d.image)); err != nil {
		t.Skipf("mkfs.%s: %v: %s", below, err, out)
	}
	t.Cleanup(func() { _ = d.detach() })
	if err := d.attach(); err != nil {
		t.Skip(err)
	}
	return d
}

const diskSize = 512 << 20

func imagePath(f *os.File) string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), f.Fd()) }

// attach mounts the image, detach undoes that.
func (d *disk) attach() error {
	out, err := d.run("losetup", "-f", "--show", imagePath(d.image))
	if err != nil {
		return fmt.Errorf("losetup: %w: %s", err, out)
	}
	d.device = strings.TrimSpace(out)

	// A loop device keeps this setting from its last user, such as a benchmark that was killed, and then gets no flushes.
	// In a container, /sys may be read-only.
	_ = os.WriteFile("/sys/block/"+filepath.Base(d.device)+"/queue/write_cache", []byte("write back"), 0)
	return d.mount()
}

func (d *disk) detach() error {
	if d.device == "" {
		return nil
	}
	if err := d.unmount(); err != nil {
		return err
	}
	out, err := d.run("losetup", "-d", d.device)
	if err != nil {
		return fmt.Errorf("losetup: %w: %s", err, out)
	}
	d.device = ""
	return nil
}

// fail makes the device refuse every write from now on.
func (d *disk) fail() error {
	_, err := unix.FcntlInt(d.image.Fd(), unix.F_ADD_SEALS, unix.F_SEAL_FUTURE_WRITE)
	return err
}

// failData makes the device refuse writes to its last quarter, where the kernel then puts all new
// data of an ext4; the journal keeps working.
func (d *disk) failData() error {
	const begins, piece = diskSize / 4 * 3, 1 << 20

	// Earlier writes must get their blocks now. In the last quarter they would be synced without an error, and then be cut off.
	if out, err := d.run("sync", "-f", d.path("fs")); err != nil {
		return fmt.Errorf("sync: %w: %s", err, out)
	}

	for i := 0; ; i++ { // allocate all free space
		f, err := os.Create(d.path(fmt.Sprintf("fs/taken%d", i)))
		if err != nil {
			return err
		}
		err = unix.Fallocate(int(f.Fd()), 0, 0, piece)
		if cerr := f.Close(); cerr != nil {
			return cerr
		}
		if vfs.IsNoSpace(err) {
			break
		}
		if err != nil {
			return err
		}
	}
	taken, err := filepath.Glob(d.path("fs/taken*"))
	if err != nil {
		return err
	}
	out, err := d.run(append([]string{"filefrag", "-v", "-b4096"}, taken...)...)
	if err != nil {
		return fmt.Errorf("filefrag: %w: %s", err, out)
	}
	last := map[string]bool{}
	name := ""
	for line := range strings.Lines(out) {
		if _, of, ok := strings.Cut(line, "File size of "); ok {
			name, _, _ = strings.Cut(of, " ")
			last[name] = true
		}
		if _, physical, _, ok := parseExtent(line); ok && physical*4096 < begins {
			last[name] = false
		}
	}
	for name, free := range last { // and free the last quarter again
		if free {
			if err := os.Remove(name); err != nil {
				return err
			}
		}
	}
	if out, err := d.run("sync", "-f", d.path("fs")); err != nil {
		return fmt.Errorf("sync: %w: %s", err, out)
	}
	if err := d.image.Truncate(begins); err != nil {
		return err
	}
	_, err = unix.FcntlInt(d.image.Fd(), unix.F_ADD_SEALS, unix.F_SEAL_GROW)
	return err
}

// freeze makes every write to the file system wait until thaw is called, as a snapshot of a volume does.
func (d *disk) freeze(t *testing.T) (thaw func()) {
	t.Helper()
	out, err := d.run("fsfreeze", "--freeze", d.path("fs"))
	if err != nil {
		t.Fatalf("fsfreeze: %v: %s", err, out)
	}
	thaw = sync.OnceFunc(func() {
		out, err := d.run("fsfreeze", "--unfreeze", d.path("fs"))
		if err != nil {
			t.Errorf("fsfreeze: %v: %s", err, out)
		}
	})
	t.Cleanup(thaw)
	return thaw
}

// snapshot returns a copy of the device's content.
func (d *disk) snapshot() (*os.File, error) {
	fd, err := unix.MemfdCreate("disk", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	image := os.NewFile(uintptr(fd), "disk")
	out, err := d.run("cp", "--sparse=always", imagePath(d.image), imagePath(image))
	if err != nil {
		return nil, fmt.Errorf("cp: %w: %s", err, out)
	}
	return image, image.Truncate(diskSize)
}

// restore attaches a snapshot in place of the device, which must be detached.
func (d *disk) restore(snapshot *os.File) error {
	err := d.image.Close()
	d.image = snapshot
	return errors.Join(err, d.attach())
}

// replace replaces a failed device by a working one with the same content.
func (d *disk) replace() error {
	if err := d.detach(); err != nil {
		return err
	}
	good, err := d.snapshot()
	if err != nil {
		return err
	}
	return d.restore(good)
}

func (d *disk) path(name string) string { return filepath.Join(d.tmp, name) }

// commands permits one command at a time: a process that was forked for another one keeps mounts
// and locks of this process in use until it starts its program.
var commands sync.Mutex

func (d *disk) openDir(t *testing.T) *Dir {
	t.Helper()
	commands.Lock()
	defer commands.Unlock()
	dir, err := OpenDir(DirConfig{
		FS: vfs.OS(), Path: d.data(), NodeID: 1, ClusterID: "c", JournalBytes: d.journal, JournalDir: d.journalDir, Tails: d.tails,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(dir.Abandon)
	if d.compresses {
		compressAlways(dir)
	}
	if d.tails != nil {
		dir.NoteBoot()
	}
	return dir
}

func (d *disk) run(command ...string) (string, error) {
	commands.Lock()
	defer commands.Unlock()
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	return string(out), err
}

// data is the log directory.
func (d *disk) data() string {
	if d.kind == "overlay" {
		return d.path("overlay/data")
	}
	return d.path("fs/data")
}

func (d *disk) mount() error {
	mount := func(at string, arguments ...string) error {
		out, err := d.run(append(append([]string{"mount"}, arguments...), d.path(at))...)
		if err != nil {
			return errors.New("mount " + strings.Join(arguments, " ") + ": " + out)
		}
		d.mounted = append(d.mounted, at)
		return nil
	}
	arguments := []string{d.device}
	if d.kind == "xfs" { // The mount namespace of another process may still have the disk of which this is a copy.
		arguments = append(arguments, "-o", "nouuid")
	}
	if err := mount("fs", arguments...); err != nil || d.kind != "overlay" {
		return err
	}
	for _, dir := range []string{"upper", "work", "lower"} {
		if err := os.MkdirAll(d.path("fs/"+dir), 0o755); err != nil {
			return err
		}
	}
	return mount("overlay", "-t", "overlay", "-o",
		"lowerdir="+d.path("fs/lower")+",upperdir="+d.path("fs/upper")+",workdir="+d.path("fs/work"), "none")
}

func (d *disk) unmount() error {
	for len(d.mounted) > 0 {
		last := len(d.mounted) - 1
		if out, err := d.run("umount", d.path(d.mounted[last])); err != nil {
			return errors.New("umount: " + out)
		}
		d.mounted = d.mounted[:last]
	}
	return nil
}

// flushes returns how often the device was asked to flush its cache.
func (d *disk) flushes(t *testing.T) int {
	t.Helper()
	b, err := os.ReadFile("/sys/block/" + filepath.Base(d.device) + "/stat")
	if err != nil {
		t.Skip(err)
	}
	fields := strings.Fields(string(b))
	if len(fields) < 16 {
		t.Skip("the kernel does not count flushes")
	}
	n, err := strconv.Atoi(fields[15])
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// parseExtent reads a line of filefrag: "0: 0.. 255: 8965.. 9220: 256: last", in
// blocks.
func parseExtent(line string) (logical, physical, n int64, ok bool) {
	fields := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == ':' || r == '.' })
	if len(fields) < 6 {
		return 0, 0, 0, false
	}
	var numbers [6]int64
	for i := range numbers {
		var err error
		if numbers[i], err = strconv.ParseInt(fields[i], 10, 64); err != nil {
			return 0, 0, 0, false
		}
	}
	return numbers[1], numbers[3], numbers[5], true
}
