// SPDX-License-Identifier: Apache-2.0

// Package control is the protocol of `gregor test-broker`: lines of JSON that start brokers and call package testbroker.
// docs/reference/test-broker.md describes it, and later releases must keep its commands, fields and kinds of errors.
package control

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"gregor/internal/base/textfile"
	"gregor/internal/broker/node/attached"
	"gregor/internal/protocol/nonblocking"
	"gregor/internal/testbroker"
)

const (
	maxLineBytes   = 64 << 20
	defaultTimeout = 30 * time.Second
	// overtime is how long after its timeout a command may take to say what it saw, before the session responds for it.
	overtime = 15 * time.Second
	// closeTimeout limits the wait for brokers that do not end. The end of the process then ends them.
	closeTimeout = 2 * time.Second
)

// Config is what a session needs of its process.
type Config struct {
	In  io.Reader
	Out io.Writer
	// Log gets the brokers' log, one line with each call. It must not block.
	Log     io.Writer
	Version string
	// Registry is the schema registry, for a test that asks for it.
	Registry attached.Services
}

// session is the state of Serve. Each command has a goroutine of its own.
type session struct {
	cfg Config
	// alive ends with the session, or with a crash as its cause. All commands but report and stop end with it.
	alive       context.Context
	endCommands context.CancelCauseFunc
	end         context.CancelFunc

	writing sync.Mutex // It guards out, and is held while a response is written.
	out     *bufio.Writer

	// starting is held by start, so that two of them take turns and the end of the session finds the brokers.
	starting sync.Mutex
	mu       sync.Mutex          // a leaf that guards the rest
	cluster  *testbroker.Cluster // It is nil until start has succeeded.
	timeout  time.Duration       // of a command without one of its own
	crash    error               // the first failure of a broker
}

// Serve runs commands until the input ends, the command stop arrives, or ctx ends. It then ends the brokers.
func Serve(ctx context.Context, cfg Config) error {
	if f, ok := cfg.In.(*os.File); ok {
		cfg.In = nonblocking.Pipe(f, os.O_RDONLY)
	}
	if f, ok := cfg.Out.(*os.File); ok {
		cfg.Out = nonblocking.Pipe(f, os.O_WRONLY)
	}
	return (&session{cfg: cfg, timeout: defaultTimeout}).run(ctx)
}

func (s *session) run(ctx context.Context) error {
	ctx, s.end = context.WithCancel(ctx)
	defer s.end()
	s.out = bufio.NewWriter(s.cfg.Out)
	s.alive, s.endCommands = context.WithCancelCause(ctx)
	defer s.closeBrokers()

	inputEnded := make(chan error, 1)
	go func() { inputEnded <- s.read(ctx) }() // A read cannot be interrupted, so this goroutine can outlive the session.
	select {
	case err := <-inputEnded:
		return err
	case <-ctx.Done():
		return nil
	}
}

// closeBrokers ends all commands and then the brokers.
func (s *session) closeBrokers() {
	s.endCommands(errStopped)
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		s.starting.Lock()
		defer s.starting.Unlock()
		if c, _ := s.state(); c != nil {
			c.Close()
		}
	}()

	select {
	case <-closed:
	case <-time.After(closeTimeout):
	}
}

var errStopped = errors.New("the test broker was stopped")

func (s *session) state() (*testbroker.Cluster, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cluster, s.timeout
}

// read starts a goroutine for each line of the input. It never waits for one, so that it notices the end of the input.
func (s *session) read(ctx context.Context) error {
	in := bufio.NewReaderSize(s.cfg.In, 64<<10)
	started := make(chan struct{}) // It is closed when the latest start has ended, for which later commands wait.
	close(started)
	for ctx.Err() == nil {
		line, err := readLine(in)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, errLongLine):
			go s.respond(leadingID(line), nil, testbroker.Invalidf("%v", err))
			continue
		case err != nil:
			return fmt.Errorf("read a command: %w", err)
		case len(line) == 0:
			continue
		}

		req, err := readRequest(line, in)
		if err != nil {
			go s.respond(req.id, nil, err)
			continue
		}
		after, done := started, make(chan struct{})
		if req.command == "start" {
			started = done
		}
		go s.serve(ctx, req, after, done)
	}
	return nil
}

var errLongLine = fmt.Errorf("a command may have at most %d MiB", maxLineBytes>>20)

// readLine returns a line without a byte-order mark and the space around it. With errLongLine it returns the line's beginning.
func readLine(in *bufio.Reader) (line []byte, _ error) {
	for {
		part, err := in.ReadSlice('\n')
		if len(line) <= maxLineBytes {
			line = append(line, part...)
		}
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
		case err != nil:
			return nil, err
		case len(line) > maxLineBytes:
			return line, errLongLine
		default:
			return bytes.TrimSpace(textfile.TrimMark(line)), nil
		}
	}
}

// serve runs one command once after is closed. It responds in time even if the brokers hang, and then closes done.
func (s *session) serve(ctx context.Context, req request, after <-chan struct{}, done chan<- struct{}) {
	if req.command == "stop" {
		var unused error
		if c, _ := s.state(); c != nil {
			unused = c.Faults().Finish()
		}
		s.closeBrokers() // The ports are free when the response arrives.
		s.respond(req.id, none{}, cmp.Or(s.crashed(), unused))
		s.end()
		close(done)
		return
	}

	<-after
	if req.command != "report" {
		ctx = s.alive
	}
	var first sync.Once
	respond := func(result result, err error) {
		first.Do(func() {
			s.respond(req.id, result, cmp.Or(context.Cause(ctx), err))
			close(done)
		})
	}
	if ctx.Err() != nil {
		respond(nil, ctx.Err())
		return
	}
	cluster, timeout := s.state()
	if cluster == nil && req.command != "start" {
		respond(nil, testbroker.Invalidf("the command start must come first"))
		return
	}

	timeout = cmp.Or(req.timeout, timeout)
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	late := time.AfterFunc(timeout+overtime, func() {
		respond(nil, fmt.Errorf("%s has not ended within %s: %w", req.command, timeout, context.DeadlineExceeded))
	})
	defer late.Stop()
	stopWatching := context.AfterFunc(ctx, func() { respond(nil, ctx.Err()) })
	defer stopWatching()
	respond(req.action.run(limited, call{s, req, cluster}))
}

// crashError is the reason why a broker has failed by itself.
type crashError struct{ error }

// noteCrash ends all commands with the first failure of a broker.
func (s *session) noteCrash(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.crash == nil {
		s.crash = crashError{err}
		s.endCommands(s.crash)
	}
}

// crashed returns a crashError, or nil if no broker has failed.
func (s *session) crashed() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.crash
}

type response struct {
	ID          *int64   `json:"id"`
	Result      result   `json:"result,omitempty"`
	Error       *failure `json:"error,omitempty"`
	PackedBytes *int     `json:"packed_bytes,omitempty"`
}

type failure struct {
	Kind    string `json:"kind"`
	Message string `json:"message"`
}

func (s *session) respond(id *int64, result result, err error) {
	resp := response{ID: id, Result: result}
	var packed []byte
	if err != nil {
		resp = response{ID: id, Error: &failure{kindOf(err), err.Error()}}
	} else if r, ok := result.(packedResult); ok {
		packed = r.packed
		resp.PackedBytes = new(len(packed))
	}

	s.writing.Lock()
	defer s.writing.Unlock()
	out := json.NewEncoder(s.out)
	out.SetEscapeHTML(false)
	_ = out.Encode(resp) // Flush repeats the error of a write.
	_, _ = s.out.Write(packed)
	if err := s.out.Flush(); err != nil {
		s.end() // Nobody is left to use the brokers.
	}
}

func kindOf(err error) string {
	_, isCrash := errors.AsType[crashError](err)
	_, isInvalid := errors.AsType[*testbroker.InvalidError](err)
	_, isTimeout := errors.AsType[*testbroker.TimeoutError](err)
	_, isUnused := errors.AsType[*testbroker.UnusedFaultError](err)
	switch {
	case isCrash:
		return "crashed"
	case isUnused:
		return "unused_fault"
	case isInvalid:
		return "invalid"
	case isTimeout || errors.Is(err, context.DeadlineExceeded):
		return "timeout"
	}
	return "failed"
}
