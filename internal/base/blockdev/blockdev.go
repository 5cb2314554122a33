// SPDX-License-Identifier: Apache-2.0

// Package blockdev reads what the system counts of the device below a file system. A sync says nothing until it returns,
// whereas these counters show whether the device works meanwhile.
package blockdev

import (
	"strconv"
	"strings"
	"time"
)

// Counters only rise while a device exists. They include the requests of all programs.
type Counters struct {
	// Read and Written are the bytes of the requests that have ended.
	Read, Written int64
	// Busy is the time in which a request was under way.
	Busy time.Duration
}

// Device is comparable, and the same for all directories of one file system.
type Device interface {
	// Counters never waits for the device. It returns false if there are none, as for a network file system.
	Counters() (Counters, bool)
}

// The positions in a line of Linux's Documentation/block/stat.rst, whose sectors have 512 bytes on every device.
const (
	sectorsRead    = 2
	sectorsWritten = 6
	busyMillis     = 9
	sectorBytes    = 512
)

func parseStat(line string) (Counters, bool) {
	var values [busyMillis + 1]int64
	fields := strings.Fields(line)
	if len(fields) < len(values) {
		return Counters{}, false
	}

	for i := range values {
		value, err := strconv.ParseInt(fields[i], 10, 64)
		if err != nil {
			return Counters{}, false
		}
		values[i] = value
	}
	return Counters{
		Read:    values[sectorsRead] * sectorBytes,
		Written: values[sectorsWritten] * sectorBytes,
		Busy:    time.Duration(values[busyMillis]) * time.Millisecond,
	}, true
}
