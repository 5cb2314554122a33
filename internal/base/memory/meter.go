// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"
	"os"
	"runtime"
	"runtime/metrics"
)

// A reading is the memory of the process at one time, in bytes.
type reading struct {
	// live is the heap that the last collection found reachable.
	live int64
	// objects is the heap including what was allocated since then, and garbage.
	objects int64
	// overhead is the stacks and the runtime's own structures.
	overhead int64
	// total is all that the runtime has not returned to the system, which is what the collector's limit bounds.
	total int64
	// anonymous is the resident memory that is not backed by files. It is 0 where the system does not tell.
	anonymous int64
	// collections counts the completed collections.
	collections int64
}

// A meter measures the process. Tests replace it.
type meter interface {
	read() reading
	// collect runs a collection to its end.
	collect()
}

// givenMeter reports the result of a function as the live heap.
type givenMeter func() int64

func (givenMeter) collect() {}

func (inUse givenMeter) read() reading {
	n := inUse()
	return reading{live: n, objects: n, total: n, collections: 1}
}

type runtimeMeter struct{}

func (runtimeMeter) collect() { runtime.GC() }

func (runtimeMeter) read() reading {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"},
	}
	metrics.Read(samples)
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }

	r := reading{live: value(0), objects: value(1), total: value(5) - value(4), collections: value(6), anonymous: anonymousBytes()}
	r.overhead = r.total - r.objects - value(2) - value(3)
	return r
}

func anonymousBytes() int64 {
	if runtime.GOOS != "linux" {
		return 0
	}
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0
	}

	var size, resident, ofFiles int64
	if _, err := fmt.Sscan(string(text), &size, &resident, &ofFiles); err != nil {
		return 0
	}
	return (resident - ofFiles) * int64(os.Getpagesize())
}
