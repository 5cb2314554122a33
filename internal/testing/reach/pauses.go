// SPDX-License-Identifier: Apache-2.0

package main

// pauses stop consumers' reads between steps that have no file operation, where the simulated disk cannot stop them.
// They are always active in a build with the overlay.
var pauses = fault{name: "pauses", edits: []edit{
	{storage + "read.go", "segs := *l.segs.Load()\n\t\tstart =", "pauseRead()\nsegs := *l.segs.Load()\n\t\tstart ="},
	{storage + "read.go", "if !s.Acquire() {", "pauseRead()\nif !s.Acquire() {"},
}}

// Other readers may hold a mutex, and would stop the simulation's clock.
const pauseFile = `package storage

import (
	"bytes"
	"math/rand/v2"
	"runtime/debug"
	"time"
)

func pauseRead() {
	if rand.IntN(40) == 0 && bytes.Contains(debug.Stack(), []byte("api.(*fetchState).read(")) {
		time.Sleep(rand.N(time.Second))
	}
}
`
