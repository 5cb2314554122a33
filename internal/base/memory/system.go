// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"math"
	"os"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// SystemLimit returns the memory that the system allows this process: the least of the machine's memory and the limits of its
// cgroup and of the groups above it.
func SystemLimit() (int64, Source) {
	cgroup := func() (uint64, error) { return cgroupLimit(memlimit.FromCgroup, os.DirFS("/")) }
	return leastLimit(cgroup, memlimit.FromSystem)
}

func leastLimit(cgroup, machine func() (uint64, error)) (int64, Source) {
	known := func(read func() (uint64, error)) (int64, bool) {
		n, err := read()
		return int64(n), err == nil && n > 0 && n <= math.MaxInt64
	}
	ofGroup, groupKnown := known(cgroup)
	ofMachine, machineKnown := known(machine)

	switch {
	case groupKnown && (!machineKnown || ofGroup <= ofMachine):
		return ofGroup, FromCgroup
	case machineKnown:
		return ofMachine, FromMachine
	}
	return assumedLimit, Assumed
}
