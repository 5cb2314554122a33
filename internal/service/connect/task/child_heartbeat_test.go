// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"encoding/json"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestChildLeavesOnlyAFrozenWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		defer out.Close()
		var left atomic.Bool
		go new(child).obey(json.NewDecoder(in), func() { left.Store(true) })

		expect := func(worker string, want bool) {
			time.Sleep(2 * workerSilence)
			if left.Load() != want {
				t.Errorf("the child has left %s: %v, want %v", worker, !want, want)
			}
		}

		ctx, freeze := context.WithCancel(t.Context())
		go sendHeartbeats(ctx, &pipe{out: out})
		expect("a live worker", false)

		freeze()
		expect("a frozen worker", true)
	})
}
