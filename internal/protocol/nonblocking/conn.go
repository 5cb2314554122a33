// SPDX-License-Identifier: Apache-2.0

// Package nonblocking reads and writes sockets without telling Go's scheduler. An ordinary system call wakes
// the runtime's monitor thread, which then polls for a while; in a mostly idle server that costs more than the
// call. Only calls that cannot block may be made in this way, because they also delay the garbage collector: those
// on sockets and pipes in non-blocking mode, and never those on files.
package nonblocking

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
)

// Conn returns a connection that uses Read and Write if nc is a socket of a system that has them,
// and otherwise nc. One goroutine at a time may read, and one may write.
func Conn(nc net.Conn) net.Conn {
	socket, ok := nc.(syscall.Conn)
	if !ok || !supported {
		return nc
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nc
	}
	return &conn{Conn: nc, stream: newStream(raw)}
}

type conn struct {
	net.Conn
	stream *stream
}

// stream reads and writes a descriptor that Go's poller watches.
type stream struct {
	raw     syscall.RawConn
	in, out transfer
}

func newStream(raw syscall.RawConn) *stream {
	s := &stream{raw: raw}
	s.in.try, s.out.try = s.in.read, s.out.write
	return s
}

// transfer holds the arguments and results of a call, so that its callback is allocated only once.
type transfer struct {
	try func(fd uintptr) (done bool)
	b   []byte
	n   int
	err error
}

func (t *transfer) read(fd uintptr) bool {
	t.n, t.err = Read(fd, t.b)
	return !errors.Is(t.err, syscall.EAGAIN)
}

func (t *transfer) write(fd uintptr) bool {
	for t.n < len(t.b) {
		var n int
		n, t.err = write(fd, t.b[t.n:])
		if t.err != nil {
			return !errors.Is(t.err, syscall.EAGAIN)
		}
		t.n += n
	}
	return true
}

// run makes the calls, and waits in Go's poller while the socket is not ready.
func (t *transfer) run(op string, wait func(func(uintptr) bool) error, b []byte) (int, error) {
	t.b, t.n, t.err = b, 0, nil
	err := wait(t.try)
	t.b = nil
	if err != nil {
		return t.n, err
	}
	return t.n, os.NewSyscallError(op, t.err)
}

func (s *stream) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	n, err := s.in.run("read", s.raw.Read, b)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (s *stream) Write(b []byte) (int, error) { return s.out.run("write", s.raw.Write, b) }

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.stream.Read(b)
	return n, c.describe("read", err)
}

func (c *conn) Write(b []byte) (int, error) {
	n, err := c.stream.Write(b)
	return n, c.describe("write", err)
}

// describe gives an error the form that package net gives it.
func (c *conn) describe(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	if waiting, ok := errors.AsType[*net.OpError](err); ok {
		err = waiting.Err
	}
	return &net.OpError{Op: op, Net: c.LocalAddr().Network(), Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
