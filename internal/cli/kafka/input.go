// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bufio"
	"context"
	"io"
	"syscall"
	"time"

	"gregor/internal/base/textfile"
)

// NewInput gives the lines of a stream as people save them (see textfile), and
// ends with ctx's error when ctx ends, also while there is nothing to read: no
// signal interrupts the read of a terminal or of an open pipe. What was read
// before is handed out first.
func NewInput(ctx context.Context, r io.Reader) *bufio.Reader {
	return bufio.NewReaderSize(textfile.NewReader(&interruptible{ctx: ctx, in: r, buf: make([]byte, pieceBytes)}), 64<<10)
}

// interruptible reads ahead by one piece, in a goroutine that ends with that piece; one that waits for a
// terminal ends with the process. At most one such goroutine exists, and next is not nil while it does.
type interruptible struct {
	ctx  context.Context
	in   io.Reader
	buf  []byte // The goroutine reads into it, once nothing is left of the last piece.
	left []byte // of the last piece
	err  error  // after it
	next chan piece
}

// inputGrace is for a piece that was read when ctx ended and is on its way.
const inputGrace = 50 * time.Millisecond

// pieceBytes is large because each piece costs the start of a goroutine, and often wakes a thread.
const pieceBytes = 512 << 10

type piece struct {
	data []byte
	err  error
}

func (i *interruptible) Read(p []byte) (int, error) {
	for len(i.left) == 0 {
		if i.err != nil {
			return 0, i.err
		}
		if i.next == nil {
			// An input that is always ready would deliver each further piece within the grace.
			if err := i.ctx.Err(); err != nil {
				return 0, err
			}
			i.next = make(chan piece, 1)
			go func() {
				n, err := i.in.Read(i.buf)
				i.next <- piece{i.buf[:n], err}
			}()
		}
		select {
		case got := <-i.next:
			i.left, i.err, i.next = got.data, got.err, nil
		case <-i.ctx.Done():
			select {
			case got := <-i.next:
				i.left, i.err, i.next = got.data, got.err, nil
			case <-time.After(inputGrace):
				return 0, i.ctx.Err()
			}
		}
	}
	n := copy(p, i.left)
	i.left = i.left[n:]
	return n, nil
}

// Outlast ends when ctx has ended for longer than limit: for sending what was
// read before a signal came.
func Outlast(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		select {
		case <-time.After(limit):
			cancel()
		case <-longer.Done():
		}
	})
	return longer, func() { stop(); cancel() }
}

// SignalStatus is the exit status of a program that the signal behind ctx's end
// stopped, as shells and Java have it; 0 when there was none.
func SignalStatus(ctx context.Context) int {
	if ctx.Err() == nil {
		return 0
	}
	// signal.NotifyContext names the signal in the cause, and in no other way.
	switch context.Cause(ctx).Error() {
	case syscall.SIGINT.String() + " signal received":
		return 128 + int(syscall.SIGINT)
	case syscall.SIGTERM.String() + " signal received":
		return 128 + int(syscall.SIGTERM)
	case syscall.SIGHUP.String() + " signal received":
		return 128 + int(syscall.SIGHUP)
	case syscall.SIGQUIT.String() + " signal received":
		return 128 + int(syscall.SIGQUIT)
	}
	return 0
}
