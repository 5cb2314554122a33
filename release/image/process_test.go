// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Variables by which the test binary tells itself what to be.
const (
	archivesVariable = "IMAGES"        // the archives to test; without them the tests of images are skipped
	networkVariable  = "IMAGE_NETWORK" // set in the process that has a network of its own
	processVariable  = "IMAGE_PROCESS" // set in a process that becomes one of a container: a process
)

func TestMain(m *testing.M) {
	switch {
	case os.Getenv(processVariable) != "":
		fmt.Fprintln(os.Stderr, "container:", enter())
		os.Exit(125)
	case os.Getenv(archivesVariable) == "" || os.Getenv(networkVariable) != "":
		os.Exit(m.Run())
	}
	fmt.Println("No container engine is used: the image is unpacked, and its commands run with chroot as its user,\n" +
		"in namespaces of their own for processes, mounts, host name and network.")
	self := exec.Command("/proc/self/exe", os.Args[1:]...)
	self.Env = append(os.Environ(), networkVariable+"=own")
	self.Stdout, self.Stderr = os.Stdout, os.Stderr
	self.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := self.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "tests of the image, which need root:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// mount is a volume: a directory of this machine, and where a container sees it.
type mount struct {
	Source, Target string
	ReadOnly       bool
}

// process is what an engine decides about a process before it starts. Its
// network is inherited as file 3.
type process struct {
	Root, Host, User string
	Mounts           []mount
}

// enter makes this process one of a container and runs the command in its
// arguments. It returns only when that fails.
func enter() error {
	var p process
	if err := json.Unmarshal([]byte(os.Getenv(processVariable)), &p); err != nil {
		return err
	}
	os.Unsetenv(processVariable)
	id, err := identify(p.Root, p.User)
	if err != nil {
		return err
	}
	if os.Getenv("HOME") == "" || os.Getenv("HOME") == "/" {
		os.Setenv("HOME", id.home)
	}
	runtime.LockOSThread() // a network belongs to a thread until exec
	steps := []func() error{
		func() error { return unix.Setns(3, unix.CLONE_NEWNET) },
		func() error { return unix.Close(3) },
		func() error { return unix.Sethostname([]byte(p.Host)) },
		func() error { return unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "") },
		func() error { return unix.Mount("proc", p.Root+"/proc", "proc", 0, "") },
		func() error { return unix.Mount("/dev", p.Root+"/dev", "", unix.MS_BIND, "") },
		func() error { return unix.Mount("/sys", p.Root+"/sys", "", unix.MS_BIND, "") },
		func() error { return bind(p.Root, p.Mounts) },
		func() error { return unix.Chroot(p.Root) },
		func() error { return os.Chdir("/") },
		func() error { return syscall.Setgroups(nil) },
		func() error { return syscall.Setgid(id.gid) },
		func() error { return syscall.Setuid(id.uid) },
	}
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	program, err := exec.LookPath(os.Args[1])
	if err != nil {
		return err
	}
	return syscall.Exec(program, os.Args[1:], os.Environ())
}

func bind(root string, mounts []mount) error {
	for _, m := range mounts {
		target := filepath.Join(root, m.Target)
		if err := makeMountPoint(m.Source, target); err != nil {
			return err
		}
		if err := unix.Mount(m.Source, target, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("%s at %s: %w", m.Source, m.Target, err)
		}
		if m.ReadOnly {
			if err := unix.Mount("", target, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
				return fmt.Errorf("%s read-only: %w", m.Target, err)
			}
		}
	}
	return nil
}

func makeMountPoint(source, target string) error {
	if info, err := os.Stat(source); err != nil || info.IsDir() {
		return os.MkdirAll(target, 0o755)
	}

	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(target, os.O_CREATE|unix.O_NOFOLLOW, 0o644)
	if err != nil {
		return err
	}
	return f.Close()
}

type identity struct {
	uid, gid int
	home     string
}

// identify finds a user, UID or UID:GID, in the image's /etc/passwd. One that is
// not there has group 0 and no home, as engines have it.
func identify(root, user string) (identity, error) {
	name, group, _ := strings.Cut(user, ":")
	uid, err := strconv.Atoi(name)
	if err != nil {
		return identity{}, fmt.Errorf("user %q has no number", user)
	}
	id := identity{uid: uid, home: "/"}
	passwd, err := os.ReadFile(filepath.Join(root, "etc/passwd"))
	for line := range strings.Lines(string(passwd)) {
		if fields := strings.Split(line, ":"); len(fields) == 7 && fields[2] == name {
			id.home = fields[5]
			id.gid, err = strconv.Atoi(fields[3])
		}
	}
	if group != "" {
		var groupErr error
		id.gid, groupErr = strconv.Atoi(group)
		err = errors.Join(err, groupErr)
	}
	return id, err
}
