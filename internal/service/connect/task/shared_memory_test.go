// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"

	"gregor/connect"
	"gregor/internal/base/memory"
	"gregor/internal/testing/assert"
)

// in256MiB is for tests that are not parallel.
func in256MiB(t *testing.T) {
	former := memory.Process()
	memory.SetProcess(memory.New(256 << 20))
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
