// SPDX-License-Identifier: Apache-2.0

package blockdev

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Of returns the device of a file, or nil if the file is not one of the system.
func Of(file fs.FileInfo) Device {
	stat, ok := file.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	number := uint64(stat.Dev) //nolint:unconvert // It has 32 bits on some processors.
	return statFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(number), unix.Minor(number)))
}

// statFile is the path of a device's counters.
type statFile string

func (path statFile) Counters() (Counters, bool) {
	line, err := os.ReadFile(string(path))
	if err != nil {
		return Counters{}, false
	}
	return parseStat(string(line))
}
