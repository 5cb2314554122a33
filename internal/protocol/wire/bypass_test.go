// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/base/wait"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestSlowSendersHoldUpNoOtherClientOfTheirPace(t *testing.T) {
	t.Parallel()
	clients := 25 + seeds.Random(t).IntN(10)
	for name, earlierRequests := range map[string]int{"new": 0, "prompt": promptRequests} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				process := processUsing(160 << 20)
				_, l := servePipes(t, Config{Handler: newEcho(), BufferBytes: 16 << 20, Borrows: true, Process: process})
				dial := func() net.Conn {
					c := l.dial()
					for range earlierRequests {
						echoSlowly(t, c, requestOf(100), 0)
					}
					return c
				}

				var slow sync.WaitGroup
				request := requestOf(900_000)
				for range clients {
					slow.Go(func() { echoSlowly(t, dial(), request, 150*time.Millisecond) })
				}
				time.Sleep(slowExchange * 9 / 10)
				if process.Waiting(memory.Requests) == 0 {
					t.Error("the budget counts no wait, want those of the slow clients")
				}
				expectNoWait(t, "a smaller request that comes with the crowd", dial(), 200_000)
				for range 5 {
					time.Sleep(slowExchange)
					expectNoWait(t, "a request of the same size that comes later", dial(), 900_000)
				}

				slow.Wait()
				synctest.Wait()
				assert.Equal(t, "held at the end", process.Held()[memory.Requests], 0)
			})
		})
	}
}

func TestSimilarRequestsUseTheBypassUntilOneIsSlow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, passes := NewBypass(processUsing(160<<20), 1000), make(chan *Pass, 3)
		for range cap(passes) {
			go func() {
				p, _ := b.Await(t.Context(), Demand{Bytes: 10}, func(ctx context.Context) error { return wait.Sleep(ctx, time.Hour) })
				passes <- p
			}()
		}

		for _, held := range []time.Duration{slowExchange / 2, 2 * slowExchange} {
			time.Sleep(held)
			assert.Equal(t, "passes at a time", len(passes), 1)
			(<-passes).Release()
		}
		assert.Equal(t, "the last request is left to its queue", <-passes == nil, true)
	})
}

func TestBypassStaysWithinItsSize(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	synctest.Test(t, func(t *testing.T) {
		process, size := processUsing(160<<20), 100+random.Int64N(1<<20)
		b := NewBypass(process, size)
		someTime := func() time.Duration { return time.Duration(random.IntN(5)) * slowExchange / 2 }
		var requests sync.WaitGroup
		for range 500 {
			d := Demand{Pace: Pace(random.IntN(int(Paces))), Kind: random.IntN(2), Bytes: 1 + random.Int64N(size/2)}
			inQueue, held := someTime(), someTime()
			requests.Go(func() {
				p := assert.Must(b.Await(t.Context(), d, func(ctx context.Context) error { return wait.Sleep(ctx, inQueue) }))
				if n := process.Held()[memory.Requests]; n > size {
					t.Errorf("%d bytes are held, want at most %d", n, size)
				}
				if p != nil {
					time.Sleep(held)
					p.Release()
				}
			})
			time.Sleep(someTime() / 10)
		}

		requests.Wait()
		assert.Equal(t, "held at the end", process.Held()[memory.Requests], 0)
		assert.Equal(t, "requests at the end", len(b.holders)+b.waiting.Len(), 0)
	})
}

func TestDoubtfulRequestsLeaveRoomInTheBypass(t *testing.T) {
	t.Parallel()
	size := 300 + seeds.Random(t).Int64N(500)
	synctest.Test(t, func(t *testing.T) {
		b, servedByQueue := NewBypass(processUsing(160<<20), size), func(context.Context) error { return nil }
		for range 10 {
			assert.Must(b.Await(t.Context(), Demand{Bytes: 100, IsDoubtful: true}, servedByQueue))
			quick := assert.Must(b.Await(t.Context(), Demand{Bytes: 100}, servedByQueue))
			if quick == nil {
				t.Fatalf("a quick request gets no pass beside %d doubtful ones, want one", len(b.holders))
			}
			quick.Release()
			time.Sleep(2 * slowExchange)
		}
	})
}
