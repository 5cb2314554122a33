// SPDX-License-Identifier: Apache-2.0

package brokers

import (
	"context"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/service/console/route"
)

// memoryTimeout keeps a broker that hangs from holding up the page.
const memoryTimeout = 2 * time.Second

type memoryPage struct {
	// Memory is nil if the broker does not report it.
	Memory   *activity.Memory
	Severity diagnose.Severity
}

func readMemory(c *route.Call, in struct{ Broker int32 }) (memoryPage, error) {
	_, b, err := findBroker(c, in.Broker)
	if err != nil || !b.Reports || b.Silent {
		return memoryPage{}, err
	}

	ctx, cancel := context.WithTimeout(c.Ctx, memoryTimeout)
	defer cancel()
	details, err := brokercall.Details.Do(ctx, c.Client().Broker(int(b.ID)), activity.DetailsRequest{Memory: true})
	if err != nil || details.Memory == nil {
		return memoryPage{}, err
	}
	return memoryPage{Memory: details.Memory, Severity: diagnose.MemorySeverity(details.Memory)}, nil
}
