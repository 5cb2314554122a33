// SPDX-License-Identifier: Apache-2.0

package command

import (
	"bytes"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/term"
)

const (
	// maxQueuedOutput is the number of bytes that may wait for the reader of a server's output.
	maxQueuedOutput = 4 << 20
	// flushTimeout is how long a process that ends waits for that reader.
	flushTimeout = 2 * time.Second
)

// QueueOutput makes sure that writes to the files Out and Err neither wait nor end the process. A server must go on if
// the program that reads its log stops or ends, or if the log's disk hangs. The first call must precede the start of
// goroutines that use e, and FlushOutput must follow. From then on the files are not escaped: a log quotes its values
// itself, and has colours in a terminal.
func (e *Env) QueueOutput() {
	errFile, ok := Unescaped(e.Err).(*os.File)
	if !ok {
		return
	}
	signal.Ignore(syscall.SIGPIPE)
	e.Err = &outputQueue{w: errFile}

	outFile, ok := Unescaped(e.Out).(*os.File)
	switch {
	case ok && sameFile(outFile, errFile):
		e.Out = e.Err // One queue keeps the order of the lines.
	case ok:
		e.Out = &outputQueue{w: outFile}
	}
}

// FlushOutput waits for a short time until queued output is written.
func (e *Env) FlushOutput() {
	for _, w := range []io.Writer{e.Out, e.Err} {
		if q, ok := w.(*outputQueue); ok {
			q.flush()
		}
	}
}

// ErrIsTerminal tells whether Err leads to a terminal.
func (e *Env) ErrIsTerminal() bool {
	w := Unescaped(e.Err)
	if q, ok := w.(*outputQueue); ok {
		w = q.w
	}
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func sameFile(a, b *os.File) bool {
	infoA, errA := a.Stat()
	infoB, errB := b.Stat()
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// outputQueue passes lines to w in their order, each with one call. If too many wait, it drops the oldest, and a line
// of its own says so in their place.
//
// Concurrency: one goroutine writes to w, and exists only while lines wait. mu is not held during a write.
type outputQueue struct {
	w io.Writer

	mu      sync.Mutex
	lines   [][]byte
	bytes   int
	dropped int
	drained chan struct{} // closed when the goroutine ends; nil while there is none
}

// Write queues a copy of line. It never waits for w and never fails.
func (q *outputQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 && q.bytes+len(line) > maxQueuedOutput {
		q.popLocked()
		q.dropped++
	}
	q.lines = append(q.lines, bytes.Clone(line))
	q.bytes += len(line)

	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return len(line), nil
}

func (q *outputQueue) popLocked() []byte {
	line := q.lines[0]
	q.lines[0] = nil
	q.lines = q.lines[1:]
	q.bytes -= len(line)
	return line
}

func (q *outputQueue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		line, dropped := q.popLocked(), q.dropped
		q.dropped = 0
		q.mu.Unlock()

		if dropped > 0 {
			slog.New(slog.NewJSONHandler(q.w, nil)).Warn("lines of this log were dropped, because its reader was too slow", "lines", dropped)
		}
		_, _ = q.w.Write(line) // There is nowhere to report an error.
		q.mu.Lock()
	}

	close(q.drained)
	q.drained = nil
}

func (q *outputQueue) flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return
	}

	select {
	case <-drained:
	case <-time.After(flushTimeout):
	}
}
