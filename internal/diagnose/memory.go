// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/diagnose/activity"
)

// MemoryFull is the kind of a node that refuses new work for lack of memory, or soon will.
const MemoryFull Kind = "memory_full"

// MemoryWait is the kind of a node on which work has been waiting for memory for longMemoryWait.
const MemoryWait Kind = "memory_wait"

// longMemoryWait is well below the time after which clients give up a request.
const longMemoryWait = 10 * time.Second

// MemorySeverity judges the memory of a process. It is empty if that is fine.
func MemorySeverity(m *activity.Memory) Severity {
	switch {
	case m.ClosedLogs > 0 || m.InUse >= m.Threshold:
		return Problem
	case m.InUse >= m.Threshold/10*9:
		return Warning
	}
	return ""
}

// MemoryCauses returns the cause that a broker's memory shows, if any. m is nil if the broker does not report it.
func MemoryCauses(broker int32, m *activity.Memory) []Cause {
	if m == nil || MemorySeverity(m) == "" {
		return nil
	}

	c := brokerCause(MemoryFull, broker, "Broker %d is near its memory limit",
		Say("It uses {} of {}.", bytesize.Text(m.InUse), bytesize.Text(m.Limit)))
	c = c.withRemedy("Once it uses {}, it refuses new partitions, and later also new groups, producers and connections: "+
		"raise the limit, add brokers, or delete topics and groups that are not needed.", bytesize.Text(m.Threshold))
	if m.ClosedLogs > 0 {
		c = brokerCause(MemoryFull, broker, "Broker %d has no memory for some of its partitions",
			Say("Its stored state exceeds its limit of {}, so it has left logs closed: {}.", bytesize.Text(m.Limit), m.ClosedLogs))
		c = c.withRemedy("They are unchanged, and offline on this broker: restart it with a higher limit, or delete topics that are not needed.")
	}
	c.Severity = MemorySeverity(m)
	c.Command = Command("doctor")
	return []Cause{c}
}

func memoryWaitCauses(broker int32, m *activity.Memory) []Cause {
	if m == nil || m.LongestWait == nil || m.LongestWait.Lasted < longMemoryWait {
		return nil
	}

	w := m.LongestWait
	c := brokerCause(MemoryWait, broker, "Work waits for memory on broker %d",
		Say("Memory for {} has been lacking for {}, with {} waiting. The broker uses {} of {}: "+
			"look for clients and connectors that are slow, or raise the limit.",
			Name(w.Use), Duration(w.Lasted), Count(w.Jobs, "job"), bytesize.Text(m.InUse), bytesize.Text(m.Limit)))
	c.Severity, c.Command = Warning, Command("doctor")
	return []Cause{c}
}
