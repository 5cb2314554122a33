// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// These are the keys of deferrer. All but keySlow are quick.
const (
	keyAtOnce int16 = 0
	keyLocal  int16 = 1
	keyRemote int16 = 3
	keyHangs  int16 = 4
	keyMutes  int16 = 5
	keySlow   int16 = 6
)

// deferrer answers a local request with the number of requests that it had served when the work was started.
type deferrer struct {
	served, started atomic.Int32
	remote          chan *deferredWork
	hang            chan struct{}
}

func newDeferrer() *deferrer {
	return &deferrer{remote: make(chan *deferredWork, 1), hang: make(chan struct{})}
}

func (d *deferrer) Serve(_ context.Context, r *Request) (Reply, Pending) {
	d.served.Add(1)
	work := &deferredWork{later: later{done: make(chan struct{}), on: true, cancel: make(chan struct{})}, of: d, local: true}
	switch r.Key {
	case keyAtOnce:
		return Reply{}, nil
	case keyHangs, keySlow:
		<-d.hang
		return Reply{}, nil
	case keyMutes:
		r.Conn.Mute(time.Minute)
	case keyRemote:
		work.local = false
		d.remote <- work
	}
	return Reply{}, work
}

type deferredWork struct {
	later
	of    *deferrer
	local bool
}

func (w *deferredWork) Local() bool { return w.local }

func (w *deferredWork) Start() {
	w.of.started.Add(1)
	if w.local {
		w.body = []byte{byte(w.of.served.Load())}
		close(w.done)
	}
}

// withDeferrer runs a test with and without TLS.
func withDeferrer(t *testing.T, test func(t *testing.T, d *deferrer, c net.Conn)) {
	t.Run("plain", func(t *testing.T) {
		d := newDeferrer()
		defer close(d.hang)
		_, addr := start(t, Config{Handler: d})
		test(t, d, dial(t, addr))
	})
	t.Run("TLS", func(t *testing.T) {
		d := newDeferrer()
		defer close(d.hang)
		_, c := startTLS(t, Config{Handler: d})
		test(t, d, c)
	})
}

// frames returns requests whose correlation ids count from 0.
func frames(keys ...int16) []byte {
	var b []byte
	for i, key := range keys {
		b = append(b, frame(key, 0, int32(i), nil)...)
	}
	return b
}

func TestRequestsThatHaveArrivedAreServedBeforeTheirWorkStarts(t *testing.T) {
	t.Parallel()
	withDeferrer(t, func(t *testing.T, _ *deferrer, c net.Conn) {
		const requests = maxDeferred + 3
		send(t, c, frames(slices.Repeat([]int16{keyLocal}, requests)...))

		for i := range requests {
			want := requests
			if i < maxDeferred {
				want = maxDeferred
			}
			if id, body := receive(t, c); int(id) != i || int(body[0]) != want {
				t.Fatalf("response %d has the id %d and was started after %d requests, want %d", i, id, body[0], want)
			}
		}
	})
}

func TestDeferredWorkStartsBeforeTheReaderWaits(t *testing.T) {
	t.Parallel()
	for name, requests := range map[string][]byte{
		"for the client":          frames(keyLocal),
		"for the rest of a frame": append(frames(keyLocal), 0, 0, 1, 0, 0),
		"for a slow request":      frames(keyLocal, keySlow),
		"while it is muted":       frames(keyMutes, keyLocal),
		"after a bad request":     frames(keyLocal, 99),
	} {
		t.Run(name, func(t *testing.T) {
			withDeferrer(t, func(t *testing.T, _ *deferrer, c net.Conn) {
				send(t, c, requests)
				if id, _ := receive(t, c); id != 0 {
					t.Fatalf("the first response has the id %d", id)
				}
			})
		})
	}
}

func TestDeferredResponsesKeepTheirOrder(t *testing.T) {
	t.Parallel()
	withDeferrer(t, func(t *testing.T, d *deferrer, c net.Conn) {
		keys := []int16{keyLocal, keyAtOnce, keyLocal, keyRemote, keyLocal, keyAtOnce, keyLocal}
		for round := range int32(2) {
			send(t, c, frames(keys...))
			until(t, "all work is started", func() bool { return d.started.Load() == 5*(round+1) })
			close((<-d.remote).done)

			for i := range keys {
				if id, _ := receive(t, c); int(id) != i {
					t.Fatalf("response %d has the id %d", i, id)
				}
			}
		}
	})
}

// A leader whose disk hangs in the next append must still tell its client of the new leader.
func TestRemoteResponseIsSentWhileTheReaderHangs(t *testing.T) {
	t.Parallel()
	withDeferrer(t, func(t *testing.T, d *deferrer, c net.Conn) {
		send(t, c, frames(keyRemote, keyHangs))
		close((<-d.remote).done)

		if id, _ := receive(t, c); id != 0 {
			t.Fatalf("the first response has the id %d", id)
		}
	})
}

func TestDeferredWorkStartsAlthoughTheConnectionFails(t *testing.T) {
	t.Parallel()
	withDeferrer(t, func(t *testing.T, d *deferrer, c net.Conn) {
		send(t, c, append(frames(keyLocal), 0xff, 0xff, 0xff, 0xff))
		until(t, "the work is started", func() bool { return d.started.Load() == 1 })
	})
}
