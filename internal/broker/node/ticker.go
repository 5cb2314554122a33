// SPDX-License-Identifier: Apache-2.0

package node

import (
	"sync"
	"time"

	"gregor/internal/broker/replica"
)

// ticker calls the periodic functions of the partition table and of the metrics.
type ticker struct {
	stop chan struct{}
	wg   sync.WaitGroup
}

func startTicker(table *replica.Table, maxLag time.Duration, everySecond func(time.Time)) *ticker {
	t := &ticker{stop: make(chan struct{})}
	every := max(maxLag/2, time.Second)
	t.wg.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		disks := time.NewTicker(time.Second)
		defer disks.Stop()
		for {
			select {
			case now := <-tick.C:
				table.Tick(now)
			case now := <-disks.C:
				table.CheckDisks(now)
				everySecond(now)
			case <-t.stop:
				return
			}
		}
	})
	return t
}

func (t *ticker) close() {
	close(t.stop)
	t.wg.Wait()
}
