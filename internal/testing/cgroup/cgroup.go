// SPDX-License-Identifier: Apache-2.0

// Package cgroup limits the memory of the processes that a test or a benchmark starts. It needs Linux and root.
package cgroup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Group is a memory group of version 1 or 2, below that of the test.
type Group struct {
	dir string
}

const cgroupRoot = "/sys/fs/cgroup"

// New creates a group with a limit in bytes, which includes the page cache of its processes.
func New(limit int64) (*Group, error) {
	if os.Getenv("CGROUP") == "none" {
		return nil, errors.New("CGROUP=none")
	}
	own, isV1, err := ownCgroup()
	if err != nil {
		return nil, err
	}

	bytes := strconv.FormatInt(limit, 10)
	limitFile, swapFile, swap := "memory.max", "memory.swap.max", "0"
	if isV1 {
		limitFile, swapFile = "memory.limit_in_bytes", "memory.memsw.limit_in_bytes"
		swap = bytes
	}

	dir, err := os.MkdirTemp(own, "gregor-capped-")
	if err != nil {
		return nil, err
	}
	g := &Group{dir: dir}
	// In version 2 the file exists only if the test's group passes the controller on. The test does not change that group.
	if err := g.write(limitFile, bytes); err != nil {
		return nil, errors.Join(err, g.Remove())
	}
	_ = g.write(swapFile, swap) // A kernel that does not count swap lacks the file.
	return g, nil
}

func ownCgroup() (dir string, isV1 bool, err error) {
	lines, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", false, err
	}

	for line := range strings.Lines(string(lines)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) < 3:
		case slices.Contains(strings.Split(fields[1], ","), "memory"):
			return filepath.Join(cgroupRoot, "memory", fields[2]), true, nil
		case fields[1] == "":
			dir = filepath.Join(cgroupRoot, fields[2])
		}
	}
	if dir == "" {
		return "", false, errors.New("the process is in no memory cgroup")
	}
	return dir, false, nil
}

// write creates no file, so a directory that is no cgroup is not taken for one.
func (g *Group) write(name, value string) error {
	f, err := os.OpenFile(filepath.Join(g.dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}

// Enter returns a command that joins the group before the program starts.
func (g *Group) Enter(command []string) []string {
	return append([]string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(g.dir, "cgroup.procs")}, command...)
}

// Kills returns how many processes the kernel has killed for the group's limit.
func (g *Group) Kills() (n int64) {
	for _, name := range []string{"memory.oom_control", "memory.events"} {
		text, _ := os.ReadFile(filepath.Join(g.dir, name)) // Each version has one of them.
		_, rest, _ := strings.Cut(string(text), "oom_kill ")
		number, _, _ := strings.Cut(rest, "\n")
		kills, _ := strconv.ParseInt(number, 10, 64)
		n += kills
	}
	return n
}

// Remove deletes the group. It fails while the group has a process.
func (g *Group) Remove() error { return os.Remove(g.dir) }
