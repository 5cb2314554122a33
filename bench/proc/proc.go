// SPDX-License-Identifier: Apache-2.0

// Package proc reads the resource use of processes and of the machine from /proc.
package proc

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// ticks is the number of units in a second in which Linux counts CPU time.
const ticks = 100

// CPU returns the user and system time of a process so far, in seconds: of all threads, and of the
// children that it has waited for.
func CPU(pid int) (float64, error) {
	s, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	return sum(strings.Fields(string(s[strings.LastIndexByte(string(s), ')')+2:])), 11, 12, 13, 14), nil // utime stime cutime cstime
}

// Busy returns the machine's CPU time since boot, in seconds, including stolen time.
func Busy() float64 {
	s, _ := os.ReadFile("/proc/stat")
	return sum(strings.Fields(strings.SplitN(string(s), "\n", 2)[0]), 1, 2, 3, 6, 7, 8) // user nice system irq softirq steal
}

// Stolen returns the time since boot in which the host of a virtual machine has withheld a processor, in seconds.
func Stolen() float64 {
	s, _ := os.ReadFile("/proc/stat")
	return sum(strings.Fields(strings.SplitN(string(s), "\n", 2)[0]), 8)
}

func sum(fields []string, which ...int) float64 {
	var t int
	for _, i := range which {
		n, _ := strconv.Atoi(fields[i])
		t += n
	}
	return float64(t) / ticks
}

// Status returns a field of /proc/PID/status that is in kB, such as VmRSS, in MB; 0 if the process
// has ended.
func Status(pid int, field string) float64 {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for l := range strings.Lines(string(s)) {
		if rest, ok := strings.CutPrefix(l, field+":"); ok {
			kb, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64)
			return kb / 1024
		}
	}
	return 0
}

// BytesRead returns how many bytes a process has read from block devices, with what the system has read ahead for it.
func BytesRead(pid int) (float64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\nread_bytes: ")
	number, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseFloat(number, 64)
}

// WithChildren returns the ids of a process and of its children.
func WithChildren(pid int) []int {
	pids := []int{pid}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // The pattern is valid.
	for _, list := range lists {
		text, _ := os.ReadFile(list) // A thread may have ended.
		for word := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(word); err == nil {
				pids = append(pids, child)
			}
		}
	}
	return pids
}

// Files returns the number of file descriptors that a process has open.
func Files(pid int) int {
	d, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	return len(d)
}
