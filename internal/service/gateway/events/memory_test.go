// SPDX-License-Identifier: Apache-2.0

package events

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/service/httpd"
	"gregor/internal/testing/assert"
)

func TestAScaledDownBufferBorrowsFreeMemory(t *testing.T) {
	for inUse, want := range map[int64]bool{0: true, 256 << 20: false} {
		b := newBudget(1 << 20)
		b.process, b.mayBorrow = memory.NewWithUsage(256<<20, func() int64 { return inUse }), 7<<20

		requests, granted := make([]reservation, 6), true
		for i := range requests {
			requests[i].budget = b
			granted = requests[i].grow(400<<10) == nil && granted
		}
		assert.Equal(t, "all requests have room", granted, want)

		for i := range requests {
			requests[i].release()
		}
		assert.Equal(t, "the loan at the end", b.process.Borrowed(memory.Services), 0)
	}
}

// blocked starts a request that holds memory and what hold takes, and waits for the brokers until it is aborted.
func blocked(t *testing.T, c *collector, hold func(*request) (release func())) {
	_, in := httpd.Paced(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil))
	r := &request{Request: in}
	r.memory = reservation{budget: c.memory, pace: httpd.PaceOf(in.Context())}
	assert.NoError(t, r.memory.grow(400<<10))
	release := hold(r)

	aborted, end := r.memory.pace.AwaitBrokers()
	go func() {
		<-aborted.Done()
		end()
		release()
		r.memory.release()
	}()
}

func newSmallCollector() *collector {
	c := &collector{memory: newBudget(1 << 20), decoding: make(chan struct{}, 1)}
	c.memory.process = memory.New(1 << 20)
	return c
}

func TestARequestForAnUnavailableTopicGivesUpItsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSmallCollector()
		blocked(t, c, func(*request) func() { return func() {} })

		assert.Equal(t, "the result at first", (&reservation{budget: c.memory}).grow(400<<10), error(errUnavailable))
		time.Sleep(10 * time.Second)
		assert.NoError(t, (&reservation{budget: c.memory}).grow(400<<10))
	})
}

func TestARequestForAnUnavailableTopicGivesUpItsTurnAtDecoding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSmallCollector()
		blocked(t, c, func(r *request) func() { return assert.Must(c.awaitDecoding(r, oneMiB)) })

		_, err := c.awaitDecoding(&request{Request: httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)}, oneMiB)
		assert.NoError(t, err)
		assert.Equal(t, "waits", c.memory.process.Waits(memory.Services).Total, 1)
	})
}

func oneMiB() int64 { return 1 << 20 }

// A wait would make doctor report a lack of memory on any busy collector.
func TestRequestsDecodeWithoutAWaitWhileMemoryIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSmallCollector()
		process := memory.NewWithUsage(256<<20, func() int64 { return 0 })
		c.memory.process = process

		var releases []func()
		for range 10 {
			r := &request{Request: httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)}
			releases = append(releases, assert.Must(c.awaitDecoding(r, oneMiB)))
		}
		assert.Equal(t, "waits", process.Waits(memory.Services).Total, 0)
		assert.Equal(t, "the loans", process.Borrowed(memory.Services), 9*oneMiB())

		for _, release := range releases {
			release()
		}
		assert.Equal(t, "the loans at the end", process.Borrowed(memory.Services), 0)
		assert.Equal(t, "the tokens in use at the end", len(c.decoding), 0)
	})
}

func TestLargeRequestsLeaveRoomForSmallOnes(t *testing.T) {
	b := newBudget(32 << 20)
	for size := 4 << 20; size > smallRequest; size /= 2 {
		for (&reservation{budget: b}).grow(size) == nil {
			continue
		}
	}
	for range 8 {
		assert.NoError(t, (&reservation{budget: b}).grow(smallRequest/2))
	}
}
