// SPDX-License-Identifier: Apache-2.0

// Package sizing derives the defaults of the services' buffers from the memory limit of the process.
//
// A buffer has a usual size, which applies from 2 to 8 GiB. Below and above, it is in proportion to the limit.
package sizing

import (
	"fmt"
	"os"

	"gregor/internal/base/memory"
)

// The usual sizes apply between these shares of the services.
const smallShare, largeShare = 200 << 20, 820 << 20

// Rule describes Scaled for the reference of settings.
const Rule = "Below 2 GiB and above 8 GiB of memory (`gregor.memory.bytes`), the default is in proportion to it."

// Scaled returns the size of a buffer in this process.
func Scaled(usual int64) int64 { return scaled(usual, memory.Process().Share(memory.Services)) }

// Shrunk is Scaled for a buffer that gains nothing from being larger than usual.
func Shrunk(usual int64) int64 { return min(Scaled(usual), usual) }

// Grown is Scaled for a number of clients. A small process refuses them by Budget.Admit instead, when it is really full.
func Grown(usual int64) int64 { return max(Scaled(usual), usual) }

func scaled(usual, share int64) int64 {
	const unit = 1 << 20 // It keeps the product from overflowing.
	usualShare := min(max(share, smallShare), largeShare)
	return max(usual*(share/unit)/(usualShare/unit), 1)
}

// CountProcess adds the memory of a child process to a use, until stop is called. Only Linux tells it.
func CountProcess(use memory.Use, pid int) (stop func()) {
	return memory.Process().Count(use, func() int64 {
		statm, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid)) // A process that has ended holds nothing.
		var size, resident, ofFiles int64
		_, _ = fmt.Sscan(string(statm), &size, &resident, &ofFiles)
		return (resident - ofFiles) * int64(os.Getpagesize())
	})
}
