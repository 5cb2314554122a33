// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

func TestABrokerThatNeverEndsItsHandshakeIsPassedOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex // It guards dialled.
		var dialled []string
		silent := func(_ context.Context, _, addr string) (net.Conn, error) {
			mu.Lock()
			defer mu.Unlock()
			dialled = append(dialled, addr)
			conn, _ := net.Pipe()
			return conn, nil
		}
		opts := assert.Must(Properties{"security.protocol": "SSL"}.SecurityOptions(Dialers{Brokers: silent}))
		cl := assert.Must(kgo.NewClient(append(opts, kgo.SeedBrokers("a:1", "b:1"), kgo.DisableClientMetrics())...))
		defer cl.Close()

		ctx, cancel := context.WithTimeout(t.Context(), connectTimeout+5*time.Second)
		defer cancel()
		_, err := cl.Request(ctx, kmsg.NewPtrApiVersionsRequest())
		assert.Equal(t, "the request fails", err != nil, true)

		mu.Lock()
		defer mu.Unlock()
		assert.Equal(t, "the brokers that were tried", slices.Sorted(slices.Values(dialled)), []string{"a:1", "b:1"})
	})
}
