// SPDX-License-Identifier: Apache-2.0

package task

import (
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/base/memory"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// in256MiB is for tests that are not parallel. The process has no memory to lend.
func in256MiB(t *testing.T) { in256MiBUsing(t, 256<<20) }

func in256MiBUsing(t *testing.T, inUse int64) {
	former := memory.Process()
	memory.SetProcess(memory.NewWithUsage(256<<20, func() int64 { return inUse }))
	t.Cleanup(func() { memory.SetProcess(former) })
}

func TestTaskMemoryFollowsTheLimitUnlessItIsSet(t *testing.T) {
	in256MiB(t)
	for given, want := range map[string]int64{"": 8 << 20, "100000000": 100_000_000} {
		c := &configured{config: connect.Config{taskMemory: given}}
		c.sizeMemory()
		assert.Equal(t, "the memory with the setting "+given, c.config.Int64(taskMemory), want)

		b := &budget{limit: want, shared: c.sizedMemory}
		assert.Equal(t, "the largest transaction with the setting "+given, b.transactionLimit(), max(want, usualTaskMemory))
		assert.Equal(t, "the connector's budget with the setting "+given, b.hardLimit(), max(want, usualTaskMemory))
	}
}

func TestTasksWithTheDefaultGiveWayWhenTheShareIsFull(t *testing.T) {
	in256MiB(t)
	start := func(shared bool, holds int64) *budget {
		b := &budget{limit: 8 << 20, shared: shared}
		t.Cleanup(b.join())
		assert.Equal(t, "a first reservation succeeds", b.reserve(holds), true)
		return b
	}

	large := start(true, 7<<20)
	assert.Equal(t, "a task alone grows", large.reserve(1), true)

	small, set := start(true, 1<<20), start(false, 7<<20)
	start(true, 7<<20)
	start(true, 7<<20)
	assert.Equal(t, "a task beyond its part grows", large.reserve(1), false)
	assert.Equal(t, "a task within its part grows", small.reserve(1), true)
	assert.Equal(t, "a task with the setting grows", set.reserve(1), true)
	assert.Equal(t, "MiB that are counted", memory.Process().Held()[memory.Services]>>20, 29)
}

func TestASourceThatGivesWayCountsAsWaiting(t *testing.T) {
	in256MiB(t)
	var source *budget
	for range 5 {
		source = &budget{limit: 8 << 20, shared: true, freed: make(chan struct{}, 1)}
		t.Cleanup(source.join())
		source.inFlight.Add(7 << 20)
	}

	ended := make(chan bool)
	go func() { ended <- source.awaitRoom(t.Context(), 8<<20) }()
	await.True(t, "the wait is counted", func() bool { return memory.Process().Waiting(memory.Services) == 1 })

	source.release(&source.inFlight, 7<<20)
	assert.Equal(t, "the source goes on", <-ended, true)
	assert.Equal(t, "waits afterwards", memory.Process().Waiting(memory.Services), 0)
}

func TestTasksExceedTheShareInAnEmptyProcess(t *testing.T) {
	in256MiBUsing(t, 20<<20)
	for range 8 {
		b := &budget{limit: 8 << 20, shared: true}
		t.Cleanup(b.join())
		assert.Equal(t, "a task grows", b.reserve(7<<20) && b.reserve(1), true)
	}
}

func TestAWaitForMemoryShowsInTheStatus(t *testing.T) {
	now := time.Now()
	idle := Status{State: Running, Waiting: "waiting for new records"}
	assert.Equal(t, "the status without a wait", withMemoryWait(idle, time.Time{}, now), idle)
	assert.Equal(t, "the status after a moment", withMemoryWait(idle, now.Add(-time.Second), now), idle)

	waiting := withMemoryWait(idle, now.Add(-noticeable), now)
	assert.Equal(t, "the reason names memory", strings.Contains(waiting.Waiting, "waiting for memory"), true)
	assert.Equal(t, "the stall after a short wait", waiting.Stall, Stall{})

	since := now.Add(-stalledAfter)
	assert.Equal(t, "the start of the stall", withMemoryWait(idle, since, now).Stall.Since, since)

	failing := Status{State: Running, Stall: Stall{Since: since, Obstacle: "the target is down"}}
	assert.Equal(t, "the status of a task that fails anyway", withMemoryWait(failing, since, now), failing)
}
