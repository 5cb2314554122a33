// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// crash restores a large table, kills the application while it updates the table, and starts it again.
func (b *bench) crash(ctx context.Context, t trial) error {
	const entryBytes = 4000
	entries := int(b.stateGB * 1e9 / entryBytes)
	// At the default size, the updates exceed the memory for unflushed writes. Each reads the old entry from disk,
	// so more would only take longer.
	updates := min(entries, 50_000)
	if err := cmp.Or(b.fill(ctx, t.in, 0, 0, 0),
		b.fill(ctx, t.id+"-state-changelog", entries, 1<<50, entryBytes)); err != nil {
		return err
	}
	start := func() (*application, time.Duration, error) {
		began := time.Now()
		a, err := t.start(ctx, "restore", -1, updates)
		if err == nil {
			err = a.await(ready)
		}
		return a, time.Since(began), err
	}
	a, restore, err := start()
	if err != nil {
		return err
	}
	if err := cmp.Or(b.fill(ctx, t.in, updates, 1<<50, entryBytes), a.await("last"), a.Process.Kill()); err != nil {
		return err
	}
	_ = a.Wait() // it reports the signal
	a, restart, err := start()
	if err != nil {
		return err
	}
	fmt.Printf("%-13s %-7s %g GB of state: all tasks run %.1f s after kill -9; a full restore takes %.0f s\n", "crash", t.name, b.stateGB, restart.Seconds(), restore.Seconds())
	return a.stop()
}
