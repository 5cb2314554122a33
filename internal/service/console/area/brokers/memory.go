// SPDX-License-Identifier: Apache-2.0

package brokers

import (
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/service/console/route"
)

type memoryPage struct {
	// Memory is nil if the broker does not report it now.
	Memory   *activity.Memory
	Severity diagnose.Severity
}

func readMemory(c *route.Call, in struct{ Broker int32 }) (memoryPage, error) {
	_, b, err := findBroker(c, in.Broker)
	if err != nil || b.Memory == nil || !b.Reporting() {
		return memoryPage{}, err
	}
	return memoryPage{Memory: b.Memory, Severity: diagnose.MemorySeverity(b.Memory)}, nil
}
