// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stopwatch measures the time of a handler, without the time that it waits for coordinators, the
// controller or memory. Nobody uses a processor then. It is off unless quotas limit the time of clients.
//
// Differs from Kafka: the time to send the response is not counted, because a connection's goroutine
// waits while its client reads slowly.
type stopwatch struct {
	on    bool
	since time.Time
	total time.Duration
}

func (w *stopwatch) start() { w.on, w.since = true, time.Now() }

// pause and resume surround a wait. Both do nothing if w is off or nil.
func (w *stopwatch) pause() {
	if w != nil && w.on {
		w.total += time.Since(w.since)
	}
}

func (w *stopwatch) resume() {
	if w != nil && w.on {
		w.since = time.Now()
	}
}

func (w *stopwatch) read() time.Duration { return w.total + time.Since(w.since) }

// watchOf returns the stopwatch of the request with the context ctx; it may be nil.
func watchOf(ctx context.Context) *stopwatch {
	if c, ok := ctx.Value(callKey{}).(*Call); ok {
		return &c.watch
	}
	return nil
}

// timedController is a Controller whose response handlers wait for.
type timedController struct{ Controller }

// WithoutWaits returns c so that the time of waiting for it does not count as time of a request.
func WithoutWaits(c Controller) Controller { return timedController{c} }

func (t timedController) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	w := watchOf(ctx)
	w.pause()
	defer w.resume()
	return t.Controller.Do(ctx, req)
}
