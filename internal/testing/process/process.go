// SPDX-License-Identifier: Apache-2.0

// Package process runs the programs that tests and benchmarks start beside themselves.
package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// Process is a program that was started. One goroutine waits for its end, so all methods may be called
// from any goroutine, more than once, and after the program has ended.
//
// That goroutine closes the pipes of StdoutPipe and StderrPipe as soon as the program ends. A caller
// that needs the last lines sets Stdout to a writer or a file instead.
type Process struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when err is set
	err  error
}

// Start starts a command.
func Start(cmd *exec.Cmd) (*Process, error) {
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, done: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.done)
	}()
	return p, nil
}

// StartWithLog starts a command that appends both of its outputs to a file.
func StartWithLog(cmd *exec.Cmd, file string) (*Process, error) {
	log, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close() // The program has its own descriptor.
	cmd.Stdout, cmd.Stderr = log, log
	return Start(cmd)
}

// StartInTest starts a command, and kills it when the test ends.
func StartInTest(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p, err := Start(cmd)
	if err != nil {
		t.Fatalf("start %s: %v", cmd.Path, err)
	}
	t.Cleanup(p.Kill)
	return p
}

// Pid returns the id of the process.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Ended tells whether the program has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Wait waits for the program's end, and returns an error unless its status was 0.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// Status waits for the program's end, and returns its exit status, or -1 if a signal has ended it.
func (p *Process) Status() int {
	<-p.done
	return p.cmd.ProcessState.ExitCode()
}

// Signal sends a signal, unless the program has ended.
func (p *Process) Signal(s os.Signal) error {
	err := p.cmd.Process.Signal(s)
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

// Kill is kill -9. It returns when the program has ended.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // It fails only if the program has ended.
	<-p.done
}

// ErrDoesNotStop is the error of Stop for a program that had to be ended by force.
var ErrDoesNotStop = errors.New("the program does not stop")

// Stop sends SIGTERM, as an operator does, and returns the result of Wait. After the limit it sends SIGQUIT,
// on which Go and Java print their stacks, and then kills the program.
func (p *Process) Stop(limit time.Duration) error {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	if p.endsWithin(limit) {
		return p.err
	}
	if err := p.Signal(syscall.SIGQUIT); err == nil {
		p.endsWithin(min(limit, 5*time.Second))
	}
	p.Kill()
	return fmt.Errorf("%w within %v", ErrDoesNotStop, limit)
}

func (p *Process) endsWithin(limit time.Duration) bool {
	select {
	case <-p.done:
		return true
	case <-time.After(limit):
		return false
	}
}
