// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"testing"
)

func TestInputEndsWithContext(t *testing.T) {
	t.Parallel()
	from, to := io.Pipe()
	ctx, cancel := context.WithCancel(t.Context())
	in := NewInput(ctx, from)
	go func() { _, _ = io.WriteString(to, "whole\nhalf") }()
	if line, err := readLine(in); string(line) != "whole" || err != nil {
		t.Errorf("%q, %v", line, err)
	}
	cancel()
	if line, err := readLine(in); line != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("%q, %v", line, err)
	}
}

func TestInputThatIsAlwaysReadyEndsWithContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	in := NewInput(ctx, strings.NewReader(strings.Repeat("y\n", 2*pieceBytes)))
	if _, err := in.Peek(1); err != nil {
		t.Fatal(err)
	}
	cancel()
	if n, err := io.Copy(io.Discard, in); n != pieceBytes || !errors.Is(err, context.Canceled) {
		t.Errorf("got %d bytes and %v, want the piece of %d bytes that was read, and the end of the context", n, err, pieceBytes)
	}
}

// The name of a signal in a context's cause is Go's: this tells when it changes.
func TestSignalStatus(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("no process sends signals there")
	}
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	defer stop()
	if s := SignalStatus(ctx); s != 0 {
		t.Errorf("without a signal: %d", s)
	}
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = self.Signal(os.Interrupt)
	}
	if err != nil {
		t.Fatal(err)
	}
	<-ctx.Done()
	if s := SignalStatus(ctx); s != 130 {
		t.Errorf("after an interrupt: %d, %v", s, context.Cause(ctx))
	}
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if s := SignalStatus(cancelled); s != 0 {
		t.Errorf("cancelled without a signal: %d", s)
	}
}
