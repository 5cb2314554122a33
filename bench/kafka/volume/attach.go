// SPDX-License-Identifier: Apache-2.0

package volume

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gregor/internal/testing/process"
)

// DefaultReadAheadKiB is the read-ahead of a new volume. It is the default of Linux for most block devices.
const DefaultReadAheadKiB = 128

const readAheadAttribute = "queue/read_ahead_kb"

// Volume is a mounted file system on an emulated volume. Its last call is Detach.
type Volume struct {
	Dir     string
	Profile Profile

	server *process.Process
	device string
	sysfs  string // This is the loop device's folder.
	undo   []func() error
}

// Attach mounts a new volume in an empty folder. It needs root. The command must call Serve with the arguments that are appended
// to it. The volume's files may take so many bytes of memory.
func Attach(p Profile, folder string, memory int64, command ...string) (*Volume, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("mounting needs root")
	}

	v := &Volume{Dir: filepath.Join(folder, "top"), Profile: p}
	file := filepath.Join(folder, "image")
	if err := v.serve(file, slices.Concat(command, []string{p.Name, strconv.FormatInt(memory, 10), file})); err != nil {
		return nil, errors.Join(err, v.Detach())
	}
	if err := v.mount(file); err != nil {
		return nil, errors.Join(err, v.Detach())
	}
	return v, nil
}

func (v *Volume) serve(file string, command []string) error {
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return err
	}

	// A device does not wait for a processor. The terminal's signals must not end it before its file system is unmounted.
	cmd := exec.Command("nice", append([]string{"-n", "-15"}, command...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Stderr = os.Stderr
	var err error
	v.server, err = process.Start(cmd)
	if err != nil {
		return err
	}
	v.undo = append(v.undo, func() error {
		v.server.Kill()
		return nil
	})

	for !v.server.Ended() {
		if info, err := os.Stat(file); err == nil && info.Size() == imageBytes {
			// The kernel closes a detached loop device's file a moment later.
			v.undo = append(v.undo, func() error { return syscall.Unmount(file, syscall.MNT_DETACH) })
			return nil
		}
		time.Sleep(10 * time.Millisecond)
	}
	return fmt.Errorf("the emulator, which needs FUSE, has ended with status %d", v.server.Status())
}

func (v *Volume) mount(file string) error {
	device, err := run("losetup", "--find", "--show", "--direct-io=on", "--sector-size", strconv.Itoa(blockBytes), file)
	if err != nil {
		return err
	}
	v.device, v.sysfs = device, filepath.Join("/sys/block", filepath.Base(device))
	v.undo = append(v.undo, func() error {
		_, err := run("losetup", "--detach", device)
		return err
	})

	// Such a volume has no cache to flush. With the limit on their size, the kernel's requests are the volume's operations.
	if err := v.set("queue/write_cache", "write through"); err != nil {
		return err
	}
	if err := v.set("queue/max_sectors_kb", strconv.Itoa(operationBytes>>10)); err != nil {
		return err
	}

	// Loop devices differ in their read-ahead, which decides how long a write waits behind a consumer's reads.
	if err := v.set(readAheadAttribute, strconv.Itoa(DefaultReadAheadKiB)); err != nil {
		return err
	}

	// Nothing may be left for the kernel to initialize during a round.
	const eager = "lazy_itable_init=0,lazy_journal_init=0"
	fileSystem, flags := "ext4", []string{"-q", "-T", "largefile", "-N", "131072", "-E", eager}
	if v.Profile.XFS {
		fileSystem, flags = "xfs", []string{"-q"}
	}
	if _, err := run("mkfs."+fileSystem, append(flags, device)...); err != nil {
		return err
	}
	if err := os.Mkdir(v.Dir, 0o700); err != nil {
		return err
	}
	if err := syscall.Mount(device, v.Dir, fileSystem, 0, ""); err != nil {
		return fmt.Errorf("mount %s: %w", device, err)
	}
	v.undo = append(v.undo, func() error { return syscall.Unmount(v.Dir, 0) })
	return nil
}

// set changes an attribute of the loop device until Detach. The device would keep it for its next user.
func (v *Volume) set(attribute, value string) error {
	file := filepath.Join(v.sysfs, attribute)
	before, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	v.undo = append(v.undo, func() error { return os.WriteFile(file, before, 0) })
	return os.WriteFile(file, []byte(value), 0)
}

// SetReadAhead changes the read-ahead of the files that are opened from now on.
func (v *Volume) SetReadAhead(kibibytes int) error {
	return os.WriteFile(filepath.Join(v.sysfs, readAheadAttribute), []byte(strconv.Itoa(kibibytes)), 0)
}

// Detach removes the mounts and the loop device, and ends the emulator.
func (v *Volume) Detach() error {
	var errs []error
	for _, undo := range slices.Backward(v.undo) {
		errs = append(errs, undo())
	}
	v.undo = nil
	return errors.Join(errs...)
}

// Pid returns the id of the emulator's process.
func (v *Volume) Pid() int { return v.server.Pid() }

// Trim lets the emulator use the memory of deleted files again.
func (v *Volume) Trim() error {
	if _, err := run("sync", "--file-system", v.Dir); err != nil { // ext4 frees blocks when it commits.
		return err
	}
	_, err := run("fstrim", v.Dir)
	return err
}

// Counts is the work of a device.
type Counts struct {
	Reads, Writes           float64
	BytesRead, BytesWritten float64
}

// Since returns the work after an earlier count.
func (c Counts) Since(start Counts) Counts {
	return Counts{
		Reads: c.Reads - start.Reads, Writes: c.Writes - start.Writes,
		BytesRead: c.BytesRead - start.BytesRead, BytesWritten: c.BytesWritten - start.BytesWritten,
	}
}

// Counts returns what the kernel has counted for the loop device. Only differences have a meaning.
func (v *Volume) Counts() (Counts, error) {
	text, err := os.ReadFile(filepath.Join(v.sysfs, "stat"))
	if err != nil {
		return Counts{}, err
	}
	return parseCounts(string(text))
}

func parseCounts(stat string) (Counts, error) {
	const sectorBytes = 512 // The file has this unit for all devices.
	var c Counts
	var skipped float64
	_, err := fmt.Sscan(stat, &c.Reads, &skipped, &c.BytesRead, &skipped, &c.Writes, &skipped, &c.BytesWritten)
	c.BytesRead *= sectorBytes
	c.BytesWritten *= sectorBytes
	return c, err
}

func run(name string, args ...string) (string, error) {
	text, err := exec.Command(name, args...).CombinedOutput()
	trimmed := strings.TrimSpace(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", name, err, trimmed)
	}
	return trimmed, nil
}
