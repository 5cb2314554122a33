// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const diskBytesPerSecond = 125_000_000

// mount is a file system that exists for one row.
type mount struct {
	dir    string
	device string // This is the name of its loop device, if it has one.
	cgroup string // Processes must join this group to be limited, if there is one.
	undo   []func() error
}

// mountFor returns nil if the setting needs no file system of its own.
func mountFor(s setting, scratch string) (*mount, error) {
	if s != onOverlay && s != onLimitedDisk {
		return nil, nil
	}
	if os.Geteuid() != 0 {
		return nil, errors.New("mounting needs root")
	}
	base, err := os.MkdirTemp(scratch, "mount-")
	if err != nil {
		return nil, err
	}
	m := &mount{dir: filepath.Join(base, "top")}
	m.undo = append(m.undo, func() error { return os.RemoveAll(base) })
	attach := m.attachOverlay
	if s == onLimitedDisk {
		attach = m.attachLimitedDisk
	}
	if err := attach(base); err != nil {
		m.remove()
		return nil, err
	}
	return m, nil
}

func (m *mount) remove() {
	for _, undo := range slices.Backward(m.undo) {
		if err := undo(); err != nil {
			log.Printf("removing %s: %v", m.dir, err)
		}
	}
}

func (m *mount) attach(source, fileSystem, options string) error {
	if err := os.Mkdir(m.dir, 0o700); err != nil {
		return err
	}
	if err := syscall.Mount(source, m.dir, fileSystem, 0, options); err != nil {
		return fmt.Errorf("mount %s: %w", fileSystem, err)
	}
	m.undo = append(m.undo, func() error { return syscall.Unmount(m.dir, 0) })
	return nil
}

func (m *mount) attachOverlay(base string) error {
	var options []string
	for _, name := range []string{"lowerdir", "upperdir", "workdir"} {
		dir := filepath.Join(base, name)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
		options = append(options, name+"="+dir)
	}
	return m.attach("overlay", "overlay", strings.Join(options, ","))
}

// attachLimitedDisk uses a loop device, so that the limit concerns nothing else on the machine.
func (m *mount) attachLimitedDisk(base string) error {
	image := filepath.Join(base, "image")
	if _, err := outputOf("mkfs.ext4", "-q", "-T", "largefile", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "32G"); err != nil {
		return err
	}
	device, err := outputOf("losetup", "--find", "--show", "--direct-io=on", image)
	if err != nil {
		return err
	}
	m.device = filepath.Base(device)
	m.undo = append(m.undo, func() error {
		_, err := outputOf("losetup", "--detach", device)
		return err
	})
	if err := m.attach(device, "ext4", ""); err != nil {
		return err
	}
	return m.limit()
}

func (m *mount) limit() error {
	text, err := os.ReadFile("/sys/block/" + m.device + "/dev")
	if err != nil {
		return err
	}
	number := strings.TrimSpace(string(text))

	// Version 1 charges write-back to the kernel's threads, which are in the root group, so a group of our own would miss it.
	const version1 = "/sys/fs/cgroup/blkio/blkio.throttle."
	if _, err := os.Stat(version1 + "write_bps_device"); err == nil {
		set := func(rate int) error {
			line := fmt.Appendf(nil, "%s %d", number, rate)
			return errors.Join(os.WriteFile(version1+"read_bps_device", line, 0), os.WriteFile(version1+"write_bps_device", line, 0))
		}
		m.undo = append(m.undo, func() error { return set(0) })
		return set(diskBytesPerSecond)
	}
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err != nil {
		return errors.New("no cgroup controls block devices")
	}
	m.cgroup, err = os.MkdirTemp("/sys/fs/cgroup", "gregor-bench-")
	if err != nil {
		return err
	}
	m.undo = append(m.undo, func() error { return os.Remove(m.cgroup) })
	return os.WriteFile(filepath.Join(m.cgroup, "io.max"), fmt.Appendf(nil, "%s rbps=%[2]d wbps=%[2]d", number, diskBytesPerSecond), 0)
}

// admit subjects processes to the mount's limit.
func (m *mount) admit(pids []int) error {
	if m.cgroup == "" {
		return nil
	}
	for _, pid := range pids {
		if err := os.WriteFile(filepath.Join(m.cgroup, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0); err != nil {
			return err
		}
	}
	return nil
}

func (m *mount) bytesWritten() (float64, error) {
	text, err := os.ReadFile("/sys/block/" + m.device + "/stat")
	if err != nil {
		return 0, err
	}
	var skipped, sectors float64
	_, err = fmt.Sscan(string(text), &skipped, &skipped, &skipped, &skipped, &skipped, &skipped, &sectors)
	return sectors * 512, err
}

// withinDiskLimit fails a load during which the device has been faster than its limit, as it is where the cgroup has no effect.
func withinDiskLimit(inner load) load {
	return func(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
		before, err := t.disk.bytesWritten()
		if err != nil {
			return outcome{}, err
		}
		out, err := inner(ctx, t, d)
		if err != nil {
			return outcome{}, err
		}
		after, err := t.disk.bytesWritten()
		if err != nil {
			return outcome{}, err
		}
		const burstSeconds = 0.25 // The kernel grants bytes in slices of time.
		if after-before > diskBytesPerSecond*(1.05*out.Seconds+burstSeconds) {
			return outcome{}, fmt.Errorf("the limit has no effect: the device has written %.0f MB/s", (after-before)/out.Seconds/1e6)
		}
		return out, nil
	}
}

func outputOf(name string, args ...string) (string, error) {
	text, err := exec.Command(name, args...).CombinedOutput()
	trimmed := strings.TrimSpace(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", name, err, trimmed)
	}
	return trimmed, nil
}
