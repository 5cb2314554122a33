// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"
)

// OutliveOutput makes a write to a closed pipe fail instead of ending the process, until stop is called. A member of a
// group needs that to leave it, or the next consumer would wait for the end of its session.
func OutliveOutput() (stop func()) {
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, syscall.SIGPIPE)
	return func() { signal.Stop(ignored) }
}

// asMember runs a tool that joins a group, and ends it in order when its output is closed.
func asMember(run func(context.Context, *Env, []string) error) func(context.Context, *Env, []string) error {
	return func(ctx context.Context, e *Env, args []string) error {
		defer OutliveOutput()()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		watched := *e
		watched.Out = watchedOutput{e.Out, cancel}
		return run(ctx, &watched, args)
	}
}

// watchedOutput calls failed after a write that fails.
type watchedOutput struct {
	io.Writer
	failed func()
}

func (w watchedOutput) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	if err != nil {
		w.failed()
	}
	return n, err
}
