// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"context"
	"errors"
	"net"
	"os"
	"runtime"
	"testing"
	"time"
)

// muting serves as echo does, and mutes the connection for the duration in the body.
type muting struct{ *echo }

func (m muting) Serve(ctx context.Context, r *Request) (Reply, Pending) {
	if d, err := time.ParseDuration(string(r.Body)); err == nil {
		r.Conn.Mute(d)
		r.Conn.Mute(d / 2) // the longer one counts
	}
	return m.echo.Serve(ctx, r)
}

// The response of a muted connection is written at once, and other connections are served while it waits.
func TestMute(t *testing.T) {
	t.Parallel()
	_, addr := start(t, Config{Handler: muting{newEcho()}})
	muted, free := dial(t, addr), dial(t, addr)
	send(t, muted, append(frame(0, 0, 1, []byte("1h")), frame(0, 0, 2, []byte("next"))...))
	if id, _ := receive(t, muted); id != 1 {
		t.Fatalf("response %d", id)
	}
	for range 10 {
		send(t, free, frame(0, 0, 7, []byte("free")))
		receive(t, free)
	}
	_ = muted.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if n, err := muted.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the next request was served: %d bytes, %v", n, err)
	}
}

// The next request of a muted connection is served after the wait, each time.
func TestMuteEnds(t *testing.T) {
	t.Parallel()
	_, addr := start(t, Config{Handler: muting{newEcho()}})
	c := dial(t, addr)
	const wait = 200 * time.Millisecond
	for correlation := int32(1); correlation < 6; correlation += 2 {
		began := time.Now()
		send(t, c, append(frame(0, 0, correlation, []byte(wait.String())), frame(0, 0, correlation+1, []byte("next"))...))
		if id, _ := receive(t, c); id != correlation {
			t.Fatalf("response %d, want %d", id, correlation)
		}
		if id, body := receive(t, c); id != correlation+1 || string(body) != "next" {
			t.Errorf("response %d %q, want %d", id, body, correlation+1)
		}
		if took := time.Since(began); took < wait {
			t.Errorf("the next request was served after %v", took)
		}
	}
}

// Responses that were pending are written while the connection is muted.
func TestMuteWithPending(t *testing.T) {
	t.Parallel()
	e := newEcho()
	s, addr := start(t, Config{Handler: muting{e}})
	c := dial(t, addr)
	send(t, c, append(frame(1, 0, 1, []byte("1h")), frame(0, 0, 2, nil)...))
	until(t, "it is muted", func() bool { return s.inPhase(phaseParked) == 1 })
	close((<-e.came).done)
	if id, _ := receive(t, c); id != 1 {
		t.Errorf("response %d", id)
	}
}

// Muted connections need no goroutine but their own, and no buffer. The server closes without waiting
// for them, and they notice that their client has disconnected.
func TestMutedHoldNothing(t *testing.T) {
	const conns = 50
	s, addr := start(t, Config{Handler: muting{newEcho()}})
	var clients []net.Conn
	for range conns {
		c := dial(t, addr)
		send(t, c, frame(0, 0, 1, []byte("1ms")))
		receive(t, c)
		clients = append(clients, c)
	}
	before := runtime.NumGoroutine()
	for _, c := range clients {
		send(t, c, append(frame(0, 0, 2, []byte("1h")), frame(0, 0, 3, make([]byte, 30_000))...))
		receive(t, c)
	}
	until(t, "all are muted", func() bool { return s.inPhase(phaseParked) == conns })
	if n := runtime.NumGoroutine(); n > before+5 { // of tests that end
		t.Errorf("%d goroutines, %d before", n, before)
	}
	if n := s.BufferedBytes(); n != 0 {
		t.Errorf("muted connections hold %d bytes", n)
	}
	idle := dial(t, addr)
	send(t, idle, frame(0, 0, 1, []byte("1h")))
	receive(t, idle)
	_ = idle.Close()
	until(t, "the client's end is noticed", func() bool {
		s.sweepOnce(time.Now().Add(parkedCheck + time.Second))
		return s.Connections() == conns
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.Close(ctx); err != nil { // it waits for no mute of an hour
		t.Fatal(err)
	}
}

// A muted connection that has received more requests serves them early if others wait for the memory.
func TestMutedReleaseMemory(t *testing.T) {
	t.Parallel()
	s, addr := start(t, Config{Handler: muting{newEcho()}, BufferBytes: 1 << 20})
	for range 16 {
		c := dial(t, addr)
		b := frame(0, 0, 1, []byte("1h"))
		send(t, c, append(b, frame(0, 0, 2, make([]byte, connBuffer-len(b)-100))...))
	}
	until(t, "all are muted", func() bool { return s.inPhase(phaseParked) >= 15 })
	c := dial(t, addr)
	send(t, c, frame(0, 0, 3, make([]byte, 100_000)))
	if id, _ := receive(t, c); id != 3 {
		t.Errorf("response %d", id)
	}
}

// A connection that is muted for longer than a client may be idle is closed, as in Kafka.
func TestMutedForLong(t *testing.T) {
	t.Parallel()
	cfg, events := withEvents(Config{Handler: muting{newEcho()}, IdleAfter: time.Second})
	_, addr := start(t, cfg)
	c := dial(t, addr)
	send(t, c, frame(0, 0, 1, []byte("1h")))
	receive(t, c)
	wantClosed(t, c)
	wantEvent(t, events, IdleClosed)
}
