// SPDX-License-Identifier: Apache-2.0

package report

import (
	"gregor/internal/base/memory"
	"gregor/internal/diagnose/activity"
)

// MemoryTotals describes the memory of the process without its uses, so it waits for nothing.
func MemoryTotals() activity.Memory { return totalsOf(memory.Process()) }

func totalsOf(b *memory.Budget) activity.Memory {
	m := activity.Memory{Limit: b.Limit(), Source: string(b.Source()), InUse: b.InUse(), Threshold: b.Threshold()}
	for _, use := range memory.Uses() {
		if w := b.Waits(use); w.Jobs > 0 && (m.LongestWait == nil || w.Lasted > m.LongestWait.Lasted) {
			m.LongestWait = &activity.MemoryWait{Use: string(use), Jobs: w.Jobs, Lasted: w.Lasted}
		}
	}
	return m
}

// Memory describes the memory of the process by its uses.
func Memory() activity.Memory { return describeMemory(memory.Process()) }

func describeMemory(b *memory.Budget) activity.Memory {
	m, held := totalsOf(b), b.Held()
	other := m.InUse
	for _, use := range memory.Uses() {
		waits := b.Waits(use)
		m.Uses = append(m.Uses, activity.MemoryUse{
			Name: string(use), Held: held[use], Share: b.Share(use), Borrowed: b.Borrowed(use),
			Waiting: waits.Jobs, Waits: waits.Total, Refused: b.Refused(use),
		})
		other -= held[use]
	}
	m.Uses = append(m.Uses, activity.MemoryUse{Name: activity.OtherMemory, Held: max(other, 0)})
	return m
}
