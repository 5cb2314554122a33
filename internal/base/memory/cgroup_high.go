// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// cgroupLimit returns the lesser of the cgroup's hard limit and memory.high of cgroup v2, which systemd calls MemoryHigh.
// The kernel does not end a process above memory.high, but slows it down until it is of no use.
func cgroupLimit(hard func() (uint64, error), root fs.FS) (uint64, error) {
	limit, err := hard()
	for _, dir := range cgroupDirs(root) {
		text, _ := fs.ReadFile(root, path.Join(dir, "memory.high")) // The file is missing without the memory controller.
		high, invalid := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
		if invalid != nil || high == 0 { // "max" means that there is no limit.
			continue
		}
		if err != nil || high < limit {
			limit, err = high, nil
		}
	}
	return limit, err
}

// cgroupDirs returns the directories of this process's group of cgroup v2, and of the visible groups above it.
func cgroupDirs(root fs.FS) (dirs []string) {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // Only Linux has these files.
	mounts, _ := fs.ReadFile(root, "proc/self/mountinfo")
	_, group, isMember := strings.Cut("\n"+string(groups), "\n0::")
	if !isMember {
		return nil
	}
	group, _, _ = strings.Cut(group, "\n")

	for line := range strings.Lines(string(mounts)) {
		fields := strings.Fields(line)
		if len(fields) < 5 || !strings.Contains(line, " - cgroup2 ") {
			continue
		}

		// A container may see only a part of the tree. A group outside that part has ".." in its path, or another prefix.
		top, mountPoint := strings.TrimSuffix(fields[3], "/"), strings.TrimPrefix(fields[4], "/")
		below, isBelow := strings.CutPrefix(group+"/", top+"/")
		if !isBelow || strings.HasPrefix(below, "../") {
			continue
		}
		dirs = append(dirs, mountPoint)
		for name := range strings.FieldsFuncSeq(below, func(r rune) bool { return r == '/' }) {
			dirs = append(dirs, path.Join(dirs[len(dirs)-1], name))
		}
	}
	return dirs
}
