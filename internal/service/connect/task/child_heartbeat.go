// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"fmt"
	"os"
	"time"

	"gregor/internal/base/wait"
)

const (
	workerHeartbeat = 5 * time.Second
	// workerSilence is how long a child outlasts a frozen worker. Its task has moved to another worker by then, and may need
	// what the child holds, such as a replication slot.
	workerSilence = time.Minute
)

func sendHeartbeats(ctx context.Context, child *pipe) {
	for {
		child.send(toChild{Alive: true})
		if wait.Sleep(ctx, workerHeartbeat) != nil {
			return
		}
	}
}

// leaveFrozenWorker ends the process at once, because a report may be blocked in the full pipe.
func leaveFrozenWorker() {
	fmt.Fprintf(os.Stderr, "the worker has been silent for %v\n", workerSilence)
	os.Exit(1)
}
