// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func TestTimeoutOfACallBeginsAgainWhenItIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := (&Runtime{}).newHandle(Spec{}, slog.New(slog.DiscardHandler))
		settings := &configured{rt: h.rt, config: connect.Config{taskTimeout: "300000"}}
		a := &attempt{configured: settings, handle: h, stats: &h.stats, log: h.log}
		a.ctx, a.fail = context.WithCancelCause(t.Context())

		began := time.Now()
		assert.NoError(t, a.call("Flush", func() error {
			for range 3 {
				time.Sleep(4 * time.Minute)
				a.RenewTimeout()
			}
			<-a.ctx.Done()
			return nil
		}))
		assert.Equal(t, "the time until the task fails", time.Since(began), (3*4+5)*time.Minute)
	})
}
