// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"reflect"
	"sync/atomic"
	"testing"
	"time"
)

// loginHandler serves requests 17, 18, 36 and 0 of a client that authenticates, and answers each
// with the principal.
type loginHandler struct {
	until  atomic.Int64 // the lifetime of a session, 0: none
	tokens func(c *Conn) func(token []byte) ([]byte, bool, error)
}

func (h *loginHandler) Serve(_ context.Context, r *Request) (Reply, Pending) {
	switch r.Key {
	case keySaslHandshake:
		if h.tokens != nil {
			r.Conn.ReadTokens(h.tokens(r.Conn))
		}
	case keySaslAuthenticate:
		i := *r.Conn.Identity()
		i.Principal = "User:" + string(r.Body)
		var until time.Time
		if d := time.Duration(h.until.Load()); d > 0 {
			until = time.Now().Add(d)
		}
		r.Conn.Authenticated(i, until)
	}
	return Reply{Body: []byte(r.Conn.Identity().Principal)}, nil
}

func loginKind(int16, int16) (Kind, bool) { return Kind{Quick: true}, true }

func startLogin(t *testing.T, cfg Config) (*Server, string, chan Event) {
	t.Helper()
	cfg, events := withEvents(cfg)
	cfg.NeedsLogin = func(listener string) bool { return listener == "PLAINTEXT" }
	s, addr := startKind(t, cfg, loginKind)
	return s, addr, events
}

// ask sends a request and checks the body of the response.
func ask(t *testing.T, c net.Conn, key int16, body, want string) {
	t.Helper()
	send(t, c, frame(key, 0, int32(key), []byte(body)))
	if id, got := receive(t, c); id != int32(key) || string(got) != want {
		t.Fatalf("request %d: response %d %q, want %q", key, id, got, want)
	}
}

func TestLogin(t *testing.T) {
	t.Parallel()
	s, addr, events := startLogin(t, Config{Handler: &loginHandler{}})
	c := dial(t, addr)
	ask(t, c, 18, "", Anonymous)
	ask(t, c, 17, "", Anonymous)
	until(t, "small buffers are those of clients without a login", func() bool { return s.pool.used.Load() == 0 })
	ask(t, c, 36, "alice", "User:alice")
	ask(t, c, 0, "", "User:alice")
	// After the login, frames may be large.
	ask(t, c, 0, string(make([]byte, 1<<20)), "User:alice")

	// A request before the login is not served.
	c = dial(t, addr)
	send(t, c, append(frame(18, 0, 1, nil), frame(3, 0, 2, nil)...))
	if id, _ := receive(t, c); id != 1 {
		t.Fatalf("response %d", id)
	}
	wantClosed(t, c)
	if e := <-events; e.Kind != NoLogin || e.Key != 3 {
		t.Fatalf("event %+v", e)
	}

	// A large frame before the login is refused by its size alone.
	c = dial(t, addr)
	send(t, c, binary.BigEndian.AppendUint32(nil, 512<<10+1))
	wantClosed(t, c)
	var size *FrameSizeError
	if e := <-events; e.Kind != BadRequest || !errors.As(e.Err, &size) || size.Max != 512<<10 {
		t.Fatalf("event %+v", e)
	}
}

// A request that was sent together with the last token is served after the login.
func TestLoginPipelined(t *testing.T) {
	t.Parallel()
	s, addr, _ := startLogin(t, Config{Handler: &loginHandler{}})
	c := dial(t, addr)
	rest := frame(0, 0, 2, make([]byte, 30_000))
	send(t, c, append(frame(36, 0, 1, []byte("alice")), rest[:20_000]...))
	if _, got := receive(t, c); string(got) != "User:alice" {
		t.Fatalf("%q", got)
	}
	send(t, c, rest[20_000:])
	if id, got := receive(t, c); id != 2 || string(got) != "User:alice" {
		t.Fatalf("response %d %q", id, got)
	}
	until(t, "the buffer of the login is returned", func() bool { return s.guests.used.Load() == 0 })
}

func TestSessionExpires(t *testing.T) {
	t.Parallel()
	h := &loginHandler{}
	_, addr, events := startLogin(t, Config{Handler: h})
	c := dial(t, addr)
	logIn := func(session time.Duration) {
		t.Helper()
		h.until.Store(int64(session))
		ask(t, c, 36, "alice", "User:alice")
	}
	logIn(time.Hour)
	ask(t, c, 0, "", "User:alice")
	logIn(50 * time.Millisecond)
	time.Sleep(60 * time.Millisecond)
	ask(t, c, 17, "", "User:alice")
	logIn(time.Hour)
	ask(t, c, 0, "", "User:alice")
	logIn(50 * time.Millisecond)
	time.Sleep(60 * time.Millisecond)
	send(t, c, frame(18, 0, 1, nil))
	wantClosed(t, c)
	wantEvent(t, events, SessionOver)
}

// A client that is silent before its login is disconnected after LoginTimeout, also if it sends
// bytes now and then. The time of the server does not count.
func TestSlowLogin(t *testing.T) {
	t.Parallel()
	s, addr, events := startLogin(t, Config{Handler: &loginHandler{}})
	silent, trickles, done := dial(t, addr), dial(t, addr), dial(t, addr)
	send(t, trickles, frame(17, 0, 1, nil)[:5])
	ask(t, done, 36, "alice", "User:alice")
	until(t, "all wait", func() bool {
		return s.inPhase(phaseLogin) == 1 && s.inPhase(phaseLoginFrame) == 1 && s.inPhase(phaseIdle) == 1
	})
	s.sweepOnce(time.Now().Add(9 * time.Second))
	if n := s.Connections(); n != 3 {
		t.Fatalf("%d connections", n)
	}
	s.sweepOnce(time.Now().Add(11 * time.Second))
	wantClosed(t, silent)
	wantClosed(t, trickles)
	wantEvent(t, events, SlowLogin)
	wantEvent(t, events, SlowLogin)
	ask(t, done, 0, "", "User:alice")
}

// Tokens without a header, as after SaslHandshake v0.
func TestReadTokens(t *testing.T) {
	t.Parallel()
	_, addr, events := startLogin(t, Config{Handler: &loginHandler{tokens: func(c *Conn) func([]byte) ([]byte, bool, error) {
		return func(token []byte) ([]byte, bool, error) {
			switch string(token) {
			case "bad":
				return nil, false, errors.New("wrong password")
			case "last":
				i := *c.Identity()
				i.Principal = "User:bob"
				c.Authenticated(i, time.Time{})
				return []byte{}, true, nil
			}
			return append([]byte("re:"), token...), false, nil
		}
	}}})
	token := func(s string) []byte { return append(binary.BigEndian.AppendUint32(nil, uint32(len(s))), s...) }
	want := func(c net.Conn, want string) {
		t.Helper()
		got := make([]byte, 4+len(want))
		if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, token(want)) {
			t.Fatalf("%q %v, want %q", got, err, want)
		}
	}
	c := dial(t, addr)
	send(t, c, append(frame(17, 0, 1, nil), token("first")...))
	receive(t, c)
	want(c, "re:first")
	send(t, c, token("last"))
	want(c, "")
	ask(t, c, 0, "", "User:bob")

	c = dial(t, addr)
	ask(t, c, 17, "", Anonymous)
	send(t, c, token("bad"))
	wantClosed(t, c)
	wantEvent(t, events, LoginFailed)
}

// A listener without TLS and without a login is not affected by those that have them.
func TestSecureLeavesPlaintext(t *testing.T) {
	t.Parallel()
	s, addr := start(t, Config{Handler: newEcho(), NeedsLogin: func(string) bool { return false },
		Secure: func(nc net.Conn, _ string) (net.Conn, string, error) { return nc, "", nil }})
	c := dial(t, addr)
	send(t, c, frame(0, 0, 1, nil))
	receive(t, c)
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if c.stream != c.nc || (c.raw != nil) != (c.in.tryRead != nil) ||
			c.out.sendfile != canSendfile(c.nc) || c.guarded || !c.IsAuthenticated() {
			t.Fatalf("the connection is not a plain one: %T", c.stream)
		}
		if c.TLS() != nil || !reflect.DeepEqual(c.Identity(), identityOf(c.Remote(), "PLAINTEXT")) {
			t.Fatalf("identity %+v", c.Identity())
		}
	}
}

func TestSecure(t *testing.T) {
	t.Parallel()
	cert := testCertificate(t)
	cfg, events := withEvents(Config{Handler: &loginHandler{}})
	cfg.Secure = func(nc net.Conn, _ string) (net.Conn, string, error) {
		c := tls.Server(nc, &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12})
		return c, "User:CN=client", c.HandshakeContext(context.Background())
	}
	s, addr := startKind(t, cfg, loginKind)
	c := tls.Client(dial(t, addr), &tls.Config{InsecureSkipVerify: true})
	ask(t, c, 0, "", "User:CN=client")
	s.mu.Lock()
	for c := range s.conns {
		if state := c.TLS(); state == nil || state.Version != tls.VersionTLS13 {
			t.Errorf("state %+v", state)
		}
	}
	s.mu.Unlock()
	_ = c.Close()

	plain := dial(t, addr)
	send(t, plain, frame(18, 0, 1, nil))
	_, _ = io.Copy(io.Discard, plain)
	wantEvent(t, events, NotSecured)

	// Connections that do not finish the handshake count in the limits, and end in time.
	silent := dial(t, addr)
	until(t, "only the handshake waits, and counts", func() bool { return s.inPhase(phaseLogin) == 1 && s.Connections() == 1 })
	s.sweepOnce(time.Now().Add(9 * time.Second))
	if n := s.inPhase(phaseLogin); n != 1 {
		t.Fatalf("%d connections wait", n)
	}
	s.sweepOnce(time.Now().Add(11 * time.Second))
	wantClosed(t, silent)
	wantEvent(t, events, SlowLogin)
}
