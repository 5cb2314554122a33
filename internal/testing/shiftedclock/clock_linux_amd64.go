// SPDX-License-Identifier: Apache-2.0

//go:build years

package shiftedclock

import (
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// variable is the environment variable that has a machine's number, a colon and the file's path.
const variable = "SHIFTED_CLOCK"

// shifts is the content of the file, in seconds.
type shifts struct {
	skipped int64
	errors  [8]int64 // by machine
}

// The assembly code reads these variables.
var (
	// terms has the two numbers that are added to CLOCK_REALTIME, and the two for CLOCK_MONOTONIC.
	terms [2][2]*int64
	// original is the address of the kernel's clock_gettime.
	original uintptr
)

// install makes the runtime add the terms to each reading of a clock.
func install()

// Clock is the time of a test and of the processes that have its Environment.
type Clock struct {
	path   string
	shifts *shifts
}

// Start creates the file, and lets the wall clock of the calling process follow it. The monotonic
// clock of that process stays real, so that the test's own deadlines keep their meaning.
func Start(path string) (*Clock, error) {
	if err := os.WriteFile(path, make([]byte, unsafe.Sizeof(shifts{})), 0o600); err != nil {
		return nil, err
	}
	s, err := mapFile(path)
	if err != nil {
		return nil, err
	}

	zero := new(int64)
	follow([2]*int64{&s.skipped, zero}, [2]*int64{zero, zero})
	return &Clock{path, s}, nil
}

// Skip lets time pass on all machines.
func (c *Clock) Skip(d time.Duration) { atomic.AddInt64(&c.shifts.skipped, int64(d/time.Second)) }

// SetError sets how far the wall clock of a machine is ahead. A negative error puts the clock behind.
func (c *Clock) SetError(machine int, d time.Duration) {
	atomic.StoreInt64(&c.shifts.errors[machine], int64(d/time.Second))
}

// Environment returns the variable for the processes of a machine, whose number is from 0 to 7.
func (c *Clock) Environment(machine int) (name, value string) {
	return variable, strconv.Itoa(machine) + ":" + c.path
}

// A program follows the clock of its environment before its other packages read the time.
var _ = followEnvironment()

func followEnvironment() bool {
	number, path, isSet := strings.Cut(os.Getenv(variable), ":")
	if !isSet {
		return false
	}
	machine, err := strconv.Atoi(number)
	if err != nil {
		panic(err)
	}
	s, err := mapFile(path)
	if err != nil {
		panic(err)
	}

	beforeStart := -atomic.LoadInt64(&s.skipped)
	follow([2]*int64{&s.skipped, &s.errors[machine]}, [2]*int64{&s.skipped, &beforeStart})
	return true
}

func follow(wall, monotonic [2]*int64) {
	terms[0], terms[1] = wall, monotonic
	if original == 0 {
		install()
	}
}

func mapFile(path string) (*shifts, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	memory, err := syscall.Mmap(int(file.Fd()), 0, int(unsafe.Sizeof(shifts{})), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	return (*shifts)(unsafe.Pointer(&memory[0])), nil
}
