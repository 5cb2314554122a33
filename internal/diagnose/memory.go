// SPDX-License-Identifier: Apache-2.0

package diagnose

import "gregor/internal/diagnose/activity"

// MemoryFull is the kind of a node that refuses new work for lack of memory, or soon will.
const MemoryFull Kind = "memory_full"

// MemoryAdvice is what to do about MemoryFull.
const MemoryAdvice = "raise the limit, add brokers, or delete topics and groups that are not needed"

// ClosedLogsAdvice is what to do about logs that are left closed.
const ClosedLogsAdvice = "restart it with a higher limit, or delete topics that are not needed"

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
		Say("It uses {} of {}. From {} on it refuses new partitions, and then groups, producers and connections: {}.",
			Size(m.InUse), Size(m.Limit), Size(m.Threshold), MemoryAdvice))
	if m.ClosedLogs > 0 {
		c = brokerCause(MemoryFull, broker, "Broker %d has no memory for some of its partitions",
			Say("Its stored state exceeds its limit of {}, so it has left logs closed: {}. They are unchanged, and offline on this broker: {}.",
				Size(m.Limit), m.ClosedLogs, ClosedLogsAdvice))
	}
	c.Severity = MemorySeverity(m)
	c.Command = Command("doctor")
	return []Cause{c}
}
