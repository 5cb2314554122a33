// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// servePipes serves a listener in a bubble. The test fails if the server closes a connection, or keeps memory.
func servePipes(t *testing.T, cfg Config) (*Server, *pipes) {
	cfg.Kind = testKind
	cfg.Events = func(e Event) { t.Errorf("a connection was closed: %s", e.Kind) }
	s := NewServer(cfg)
	t.Cleanup(func() {
		if err := s.Close(context.Background()); err != nil {
			t.Error(err)
		}
		if n := s.BufferedBytes(); n != 0 {
			t.Errorf("%d bytes of the budget never came back", n)
		}
	})
	return s, listenOnPipes(s, "CLIENTS")
}

func listenOnPipes(s *Server, name string) *pipes {
	l := &pipes{conns: make(chan net.Conn), closed: make(chan struct{})}
	go func() { _ = s.Serve(l, name) }()
	return l
}

// echoSlowly sends a request in twenty pieces with a pause after each, and checks the response.
func echoSlowly(t *testing.T, c net.Conn, request []byte, pause time.Duration) {
	for piece := range slices.Chunk(request, len(request)/20+1) {
		if _, err := c.Write(piece); err != nil {
			t.Errorf("send %d bytes: %v", len(request), err)
			return
		}
		time.Sleep(pause)
	}

	body := request[len(frame(0, 0, 0, nil)):]
	response := make([]byte, 8+len(body))
	if _, err := io.ReadFull(c, response); err != nil || !bytes.Equal(response[8:], body) {
		t.Errorf("the response to %d bytes is not their echo: %v", len(request), err)
	}
}

func requestOf(size int) []byte { return frame(0, 0, 1, bytes.Repeat([]byte("0123456"), size/7)) }

// The last clients of most cases wait for longer than FrameGrace.
func TestSendersWaitTheirTurn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		clients int
		sizes   []int
	}{
		"small frames":              {400, []int{60_000}},
		"large frames":              {60, []int{900_000}},
		"frames whose buffers grow": {20, []int{1_500_000}},
		"frames outside the budget": {12, []int{2_500_000}},
		"all sizes":                 {60, []int{100, 60_000, 70_000, 900_000, 1_500_000, 2_500_000}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const budget = 4 << 20
				s, l := servePipes(t, Config{Handler: newEcho(), BufferBytes: budget})
				var clients sync.WaitGroup
				for _, size := range c.sizes {
					request := requestOf(size)
					for range c.clients / len(c.sizes) {
						clients.Go(func() { echoSlowly(t, l.dial(), request, 200*time.Millisecond) })
					}
				}

				for range 100 {
					time.Sleep(300 * time.Millisecond)
					synctest.Wait()
					if used := s.BufferedBytes(); used > budget {
						t.Errorf("%d bytes are buffered, want at most %d", used, budget)
					}
				}
				clients.Wait()
			})
		})
	}
}

func TestOrderOfWaitingSenders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, l := servePipes(t, Config{Handler: newEcho(), BufferBytes: 4 << 20})
		request := requestOf(900_000)
		served := make([]time.Time, 30)
		var clients sync.WaitGroup
		for i := range served {
			clients.Go(func() {
				echoSlowly(t, l.dial(), request, 200*time.Millisecond)
				served[i] = time.Now()
			})
			time.Sleep(250 * time.Millisecond)
		}

		began := time.Now()
		echoSlowly(t, l.dial(), requestOf(1000), 0)
		echoSlowly(t, listenOnPipes(s, "NODES").dial(), requestOf(100_000), 0)
		if waited := time.Since(began); waited > 5*time.Second {
			t.Errorf("a small request and one of another listener took %v, want them to pass the queue", waited)
		}

		clients.Wait()
		// The first clients came while there was room, and waited only for their second step.
		if !slices.IsSortedFunc(served[10:], time.Time.Compare) {
			t.Errorf("the clients were served at %v, want the order of their arrival", served)
		}
	})
}

// A consumer does not read while it processes records. Closing it would free next to nothing for the producers.
func TestBusyConsumerOutlastsOverload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := newEcho()
		e.file = memFile{bytes.NewReader(make([]byte, 1<<20))}
		_, l := servePipes(t, Config{Handler: e, BufferBytes: 8 << 20})
		consumer := l.dial()
		send(t, consumer, frame(3, 0, 1, []byte{0, 0, 0, 0, 0, 16, 0, 0}))

		request := frame(4, 0, 1, make([]byte, 900_000))
		var producers sync.WaitGroup
		for range 8 {
			producers.Go(func() {
				c := l.dial()
				for piece := range slices.Chunk(request, 100_000) {
					_, _ = c.Write(piece) // servePipes reports a closed connection.
					time.Sleep(time.Second)
				}
			})
		}
		producers.Wait()
		receive(t, consumer)
	})
}
