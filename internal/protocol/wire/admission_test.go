// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"net"
	"testing"

	"gregor/internal/base/memory"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func refuseAll(use memory.Use, _ int64) error { return &memory.LimitError{Use: use, Limit: 256 << 20} }

// served returns a connection that has been answered once.
func served(t *testing.T, addr string) net.Conn {
	t.Helper()
	c := dial(t, addr)
	roundTrip(t, c)
	return c
}

func roundTrip(t *testing.T, c net.Conn) {
	t.Helper()
	send(t, c, frame(0, 0, 1, []byte("x")))
	receive(t, c)
}

func TestWithoutMemoryTheNewestConnectionsAreServed(t *testing.T) {
	t.Parallel()
	events := make(chan Event, 2*maxProvisional)
	s, addr := start(t, Config{Handler: newEcho(), Admit: refuseAll, Events: func(e Event) { events <- e }})
	kept := served(t, addr)
	s.OpenConns()[0].Keep()
	oldest, second := served(t, addr), served(t, addr)
	for range maxProvisional - 1 {
		served(t, addr)
	}

	wantClosed(t, oldest)
	roundTrip(t, kept)
	roundTrip(t, second)
	e := <-events
	assert.Equal(t, "event", e.Kind, NoMemory)
	assert.Equal(t, "error", e.Err.Error(), "the node has no memory for more connections within its limit of 256 MiB")
	await.Until(t, "the estimate is that of the open connections", func() (bool, string) {
		return s.ConnectionBytes() == (maxProvisional+1)*(connBytes+socketBytes), ""
	})
}

func TestSecuredConnectionIsAdmittedAgainWhenItGrows(t *testing.T) {
	t.Parallel()
	s, addr := start(t, Config{
		Handler: newEcho(),
		Secure:  func(nc net.Conn, _ string) (net.Conn, string, error) { return struct{ net.Conn }{nc}, "", nil },
		Admit: func(use memory.Use, n int64) error {
			if n == tlsRecordBytes {
				return refuseAll(use, n)
			}
			return nil
		},
	})
	c := served(t, addr)
	assert.Equal(t, "provisional while it is idle", s.OpenConns()[0].IsProvisional(), false)

	send(t, c, frame(0, 0, 2, make([]byte, recordSize)))
	receive(t, c)
	assert.Equal(t, "provisional after a large frame", s.OpenConns()[0].IsProvisional(), true)
	assert.Equal(t, "bytes", s.ConnectionBytes(), connBytes+socketBytes+tlsBytes+tlsRecordBytes)
}

func TestListenersOfNodesNeedNoAdmission(t *testing.T) {
	t.Parallel()
	s, addr := start(t, Config{Handler: newEcho(), Admit: refuseAll})
	s.SetLimits(Limits{MaxPerIP: 10, Exempt: map[string]bool{"PLAINTEXT": true}})
	served(t, addr)
	assert.Equal(t, "provisional", s.OpenConns()[0].IsProvisional(), false)
}

func TestFrameThatCannotFitIsRefusedByItsLength(t *testing.T) {
	t.Parallel()
	events := make(chan Event, 1)
	_, addr := start(t, Config{Handler: newEcho(), Admit: refuseAll, Events: func(e Event) { events <- e }})
	c := dial(t, addr)
	send(t, c, []byte{2, 0, 0, 0})
	wantClosed(t, c)
	assert.Equal(t, "error", (<-events).Err.Error(), "the node has no memory for more requests within its limit of 256 MiB")
}

func TestLargeBudgetHoldsSeveralHugeFrames(t *testing.T) {
	t.Parallel()
	p := newPool(memory.Process(), 1<<30, false)
	var held []*buffer
	for b := p.tryGet(100<<20, PaceNew); b != nil; b = p.tryGet(100<<20, PaceNew) {
		held = append(held, b)
	}
	assert.Equal(t, "frames of 100 MiB in five eighths of 1 GiB", len(held), 6)

	for _, b := range held {
		b.release()
	}
	assert.Equal(t, "bytes afterwards", p.bytes(), 0)
}
