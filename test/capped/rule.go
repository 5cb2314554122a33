// SPDX-License-Identifier: Apache-2.0

package capped

import (
	"fmt"
	"slices"
	"time"
)

const mib = 1 << 20

// A cost is what a node takes in one state.
type cost struct {
	memory  int64         // the live heap and the stacks
	idle    time.Duration // CPU time in a second without clients
	request time.Duration // CPU time for a record that the steady client writes and reads
}

func (c cost) String() string {
	return fmt.Sprintf("%6.1f MiB, idle %5.1f ms/s, request %5d µs", float64(c.memory)/mib, c.idle.Seconds()*1000, c.request.Microseconds())
}

// A need is what the job of a row may add.
type need struct {
	bytes  int64         // for each unit
	idle   time.Duration // in a second, for each unit
	caches int64         // bytes of pools and caches that the row fills, and that the budget limits
}

// The slack covers noise. CPU time varies by a factor of two or three on a loaded machine, and growth with the size would be one of ten.
const (
	memorySlack  = 6 * mib
	idleSlack    = 15 * time.Millisecond
	requestSlack = 300 * time.Microsecond
)

// allowed returns the most that a node may cost with some more units than it had when it cost small.
func (n need) allowed(small cost, moreUnits int) cost {
	return cost{
		memory:  small.memory + int64(moreUnits)*n.bytes + n.caches + memorySlack,
		idle:    2*small.idle + time.Duration(moreUnits)*n.idle + idleSlack,
		request: 3*small.request + requestSlack,
	}
}

// excess names the figures that are above those of most.
func (c cost) excess(most cost) (names []string) {
	if c.memory > most.memory {
		names = append(names, "memory")
	}
	if c.idle > most.idle {
		names = append(names, "idle CPU time")
	}
	if c.request > most.request {
		names = append(names, "CPU time for a request")
	}
	return names
}

// levelsOff compares the last third of some samples with the middle one. The first is for warming up, and the medians ignore
// the dips and peaks around faults.
func levelsOff(samples []int64, slack int64) (middle, last int64, ok bool) {
	third := len(samples) / 3
	if third == 0 {
		return 0, 0, false
	}

	median := func(part []int64) int64 { return slices.Sorted(slices.Values(part))[len(part)/2] }
	middle = median(samples[third : 2*third])
	last = median(samples[2*third:])
	return middle, last, last <= middle+middle/20+slack
}
