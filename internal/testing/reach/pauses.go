// SPDX-License-Identifier: Apache-2.0

package main

// pauses stop consumers' reads between steps that have no file operation, where the simulated disk cannot stop them.
// They are active in every build with the overlay, until the workload of a world ends its pauses.
var pauses = fault{name: "pauses", edits: []edit{
	{storage + "read.go", "segs := *l.segs.Load()\n\t\tstart =", "pauseRead(40)\nsegs := *l.segs.Load()\n\t\tstart ="},
	{storage + "read.go", "if !s.Acquire() {", "pauseRead(40)\nif !s.Acquire() {"},
	{storage + "read.go", "aborted, err := l.txnIndexes.abortedIn(", "pauseRead(10)\naborted, err := l.txnIndexes.abortedIn("},
	{simModel, "\t\"gregor/internal/base/vfs\"", "\"gregor/internal/base/vfs\"\n\"gregor/internal/broker/storage\""},
	{simModel, "c := &modelCluster{", "storage.PausesEnded.Store(false)\nc := &modelCluster{"},
	{simModel, "EndPauses() {", "EndPauses() {\nstorage.PausesEnded.Store(true)"},
}}

const simModel = "internal/testing/sim/model.go"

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
	"sync/atomic"
	"time"
)

var PausesEnded atomic.Bool

func pauseRead(oneIn int) {
	if rand.IntN(oneIn) == 0 && !PausesEnded.Load() && bytes.Contains(debug.Stack(), []byte("api.(*fetchState).read(")) {
		time.Sleep(rand.N(time.Second))
	}
}
`
