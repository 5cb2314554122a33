// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestOffsetsAreKeptForAsLongAsTheSinkExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var k OffsetKeeper
		var sinks store.Watched[Sinks]
		var requests atomic.Int64
		refused := errors.New("refused")
		keep := func(_ context.Context, _ string, config map[string]string) (time.Duration, error) {
			requests.Add(1)
			if config["password"] == "wrong" {
				return 0, refused
			}
			return 10 * time.Minute, nil
		}
		go k.Run(t.Context(), func(context.Context) Sinks { return sinks.Load() }, keep)
		requestsIn := func(d time.Duration, configured Sinks) int64 {
			sinks.Store(configured)
			time.Sleep(d)
			synctest.Wait()
			return requests.Swap(0)
		}

		assert.Equal(t, "requests in 55 minutes", requestsIn(55*time.Minute, Sinks{"s": {}}), 6)
		wrong := Sinks{"s": {"password": "wrong"}}
		assert.Equal(t, "requests right after a change", requestsIn(idlePoll, wrong), 1)
		assert.Equal(t, "the error", k.Err("s"), refused)
		requestsIn(time.Hour, wrong)
		assert.Equal(t, "requests in the second hour of failures", requestsIn(time.Hour, wrong), 15)
		assert.Equal(t, "requests after the deletion", requestsIn(time.Hour, nil), 0)
		assert.NoError(t, k.Err("s"))
	})
}
