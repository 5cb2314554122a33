// SPDX-License-Identifier: Apache-2.0

package main

// pauses stop consumers' reads between steps that have no file operation, where the simulated disk cannot stop them.
// They are always active in a build with the overlay.
var pauses = fault{name: "pauses", edits: []edit{
	{storage + "read.go", "segs := *l.segs.Load()\n\t\tstart =", "pauseRead(40)\nsegs := *l.segs.Load()\n\t\tstart ="},
	{storage + "read.go", "if !s.Acquire() {", "pauseRead(40)\nif !s.Acquire() {"},
	{storage + "read.go", "aborted, err := l.txnIndexes.abortedIn(", "pauseRead(10)\naborted, err := l.txnIndexes.abortedIn("},
}}

// sizes vary limits that are constants in the product, and too large to bind in most worlds. They are always active too.
var sizes = fault{name: "sizes", edits: []edit{
	{
		"internal/broker/tier/upload.go", "o.log.Read(o.from, o.offsets.Next, uploadReadBytes, true)",
		"o.log.Read(o.from, o.offsets.Next, uploadReadBytes>>(o.offsets.Next%20), true)",
	},
	{storage + "segment/memory.go", "MinIndexWindow = 128", "MinIndexWindow = 2"},
	{storage + "segment/memory.go", "MaxIndexWindow = 2048", "MaxIndexWindow = 4"},
}}

// Other readers may hold a mutex, and would stop the simulation's clock.
const pauseFile = `package storage

import (
	"bytes"
	"math/rand/v2"
	"runtime/debug"
	"time"
)

func pauseRead(oneIn int) {
	if rand.IntN(oneIn) == 0 && bytes.Contains(debug.Stack(), []byte("api.(*fetchState).read(")) {
		time.Sleep(rand.N(time.Second))
	}
}
`
