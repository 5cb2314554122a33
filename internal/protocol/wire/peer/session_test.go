// SPDX-License-Identifier: Apache-2.0

package peer

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// loginConn logs in with one request of key 17, and again after each lifetime.
type loginConn struct {
	net.Conn
	lifetime time.Duration
	refused  error
	silent   chan struct{} // closed when a login waits for a response that does not come
}

func (c *loginConn) Inner() net.Conn { return c.Conn }

func (c *loginConn) Login(_ context.Context, ask func(Request) (Answer, error)) (time.Time, error) {
	if c.silent != nil {
		close(c.silent)
	}
	if _, err := ask(Request{Key: 17}); err != nil {
		return time.Time{}, err
	}
	if c.lifetime == 0 {
		return time.Time{}, c.refused
	}
	return time.Now().Add(c.lifetime), c.refused
}

func dialLogin(c *loginConn) func(ctx context.Context, addr string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		return &loginConn{nc, c.lifetime, c.refused, c.silent}, err
	}
}

// The login comes before the first request, and again before the first one after its time, also while
// many send requests.
func TestLogsInBeforeRequests(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var keys []int16
	addr := serve(t, func(c net.Conn, _ int) {
		for {
			f, err := readFrame(c)
			if err != nil {
				return
			}
			mu.Lock()
			keys = append(keys, f.key)
			mu.Unlock()
			if _, err := c.Write(answer(f.correlation)); err != nil {
				return
			}
		}
	})
	p := New(Config{Dial: dialLogin(&loginConn{lifetime: 100 * time.Millisecond})}, func() (string, error) { return addr, nil })
	defer p.Close()
	for range 2 {
		var all sync.WaitGroup
		for range 20 {
			all.Go(func() {
				if _, err := p.Do(t.Context(), Request{Key: 3}); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		time.Sleep(110 * time.Millisecond)
	}
	mu.Lock()
	defer mu.Unlock()
	logins := len(slices.DeleteFunc(slices.Clone(keys), func(k int16) bool { return k != 17 }))
	if len(keys) != 40+logins || logins < 2 || keys[0] != 17 {
		t.Errorf("requests %v", keys)
	}
}

func TestRefusedLogin(t *testing.T) {
	t.Parallel()
	var connections atomic.Int32
	addr := serve(t, func(c net.Conn, nth int) {
		connections.Store(int32(nth + 1))
		for {
			f, err := readFrame(c)
			if err != nil {
				return
			}
			if f.key != 17 {
				t.Errorf("request %d after a login that was refused", f.key)
			}
			_, _ = c.Write(answer(f.correlation))
		}
	})
	refused := errors.New("wrong password")
	p := New(Config{
		Dial:       dialLogin(&loginConn{refused: refused}),
		BackOff:    time.Minute,
		MaxBackOff: time.Minute,
	}, func() (string, error) { return addr, nil })
	for range 3 {
		if _, err := p.Do(t.Context(), Request{Key: 3}); !errors.Is(err, ErrUnreachable) || !errors.Is(err, refused) {
			t.Errorf("%v", err)
		}
	}
	p.Close()
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections without a pause", n)
	}
}

// Close does not wait for a login.
func TestCloseEndsLogin(t *testing.T) {
	t.Parallel()
	addr := serve(t, func(c net.Conn, _ int) { _, _ = readFrame(c); _, _ = readFrame(c) })
	silent := make(chan struct{})
	p := New(Config{Dial: dialLogin(&loginConn{silent: silent}), Timeout: time.Hour}, func() (string, error) { return addr, nil })
	done := make(chan error, 1)
	go func() {
		_, err := p.Do(t.Context(), Request{Key: 3})
		done <- err
	}()
	<-silent
	p.Close()
	if err := <-done; err == nil {
		t.Error("the request succeeds without a login, want an error")
	}
}
