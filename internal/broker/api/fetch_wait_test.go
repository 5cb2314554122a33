// SPDX-License-Identifier: Apache-2.0

package api

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

func TestWhenAFetchWithAMinimumIsAnswered(t *testing.T) {
	t.Parallel()
	const (
		wait = time.Minute
		step = time.Second
	)
	for name, c := range map[string]struct {
		least, total, each int32
		// Both lists have the partitions of batches of 1,000 bytes. The later ones arrive one step apart.
		stored, later []int
		want          time.Duration
	}{
		"a backlog at the limit of its partition": {least: 2500, total: 9000, each: 2500, stored: []int{0, 0, 0}},
		"a backlog at the limit of the response":  {least: 2500, total: 2500, each: 9000, stored: []int{0, 1, 1}},
		"a partition without room":                {least: 2500, total: 2500, each: 9000, stored: []int{0, 0, 1}},
		"a batch above the limit":                 {least: 2500, total: 9000, each: 500, stored: []int{0}},
		"too few":                                 {least: 2500, total: 9000, each: 9000, later: []int{0, 1}, want: wait},
		"enough arrive":                           {least: 2500, total: 9000, each: 9000, later: []int{0, 1, 0, 1}, want: 3 * step},
		"a partition fills up":                    {least: 9000, total: 9000, each: 2500, later: []int{0, 1, 0, 1, 1, 1}, want: 5 * step},
	} {
		for _, replica := range []int32{-1, 2} {
			synctest.Test(t, func(t *testing.T) {
				n := newSmallNode(t, emptyProcess(), 2, Config{})
				client, req := n.dial(), n.fetchAll(0)
				req.ReplicaState.ID, req.SessionEpoch, req.MaxBytes = replica, initialEpoch, c.total
				for i := range req.Topics[0].Partitions {
					req.Topics[0].Partitions[i].PartitionMaxBytes = c.each
				}
				req.SessionID = client.ask(req).(*kmsg.FetchResponse).SessionID // A follower now knows the offsets.
				for _, i := range c.stored {
					appendTo(t, n.logs[i], testBatch(1, 939))
				}

				req.SessionEpoch, req.MinBytes, req.MaxWaitMillis = 1, c.least, int32(wait.Milliseconds())
				began := time.Now()
				client.send(req)
				var took time.Duration
				go func() {
					_ = client.nc.SetReadDeadline(time.Time{})
					_, _ = client.nc.Read(make([]byte, 1<<16))
					took = time.Since(began)
				}()
				for _, i := range c.later {
					time.Sleep(step)
					appendTo(t, n.logs[i], testBatch(1, 939))
				}
				time.Sleep(wait)
				synctest.Wait()
				if took != c.want {
					t.Errorf("%s, replica %d: answered after %v, want %v", name, replica, took, c.want)
				}
			})
		}
	}
}

func TestRecordsThatWereThereCountTowardsTheLimitOfAWaitingFetch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newSmallNode(t, emptyProcess(), 1, Config{})
		n.fill(939)
		req := n.fetchAll(time.Hour)
		req.MinBytes, req.Topics[0].Partitions[0].PartitionMaxBytes = 9000, 1500
		c, began := n.send(1, req)[0], time.Now()
		assert.Equal(t, "fetches that wait", n.logs[0].waiting(), 1)

		n.fill(939)
		c.receive(req.ResponseKind())
		assert.Equal(t, "time", time.Since(began), 0)
	})
}

func TestAThrottledFollowerWaitsUntilTheThrottleEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newSmallNode(t, emptyProcess(), 1, Config{})
		n.fill(5000)
		n.logs[0].throttledUntil = time.Now().Add(time.Second)
		c, req := n.dial(), n.fetchAll(0)
		req.ReplicaState.ID, req.SessionEpoch = 2, initialEpoch
		req.SessionID = c.ask(req).(*kmsg.FetchResponse).SessionID

		req.SessionEpoch, req.MinBytes, req.MaxWaitMillis = 1, 1000, 10_000
		began := time.Now()
		assert.Equal(t, "bytes", recordBytes(c.ask(req)), len(n.logs[0].bytes))
		assert.Equal(t, "time", time.Since(began), time.Second)
	})
}
