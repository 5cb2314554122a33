// SPDX-License-Identifier: Apache-2.0

// Package procgroup runs a program so that neither it nor the programs that it starts can outlive this process, even if this
// process is killed. A program that leaves its process group on purpose, as a daemon does, is beyond its reach on Unix.
package procgroup

import (
	"cmp"
	"os"
	"os/exec"
	"runtime"
	"time"
)

// Process is a started program. When it ends, the programs that it has started are killed. Its methods are safe for concurrent use.
type Process struct {
	cmd   *exec.Cmd
	ended chan struct{}
}

// Start starts a command in a process group of its own, or on Windows in a job.
func Start(cmd *exec.Cmd) (*Process, error) {
	cmd.SysProcAttr = attributes()
	return start(cmd, func() {})
}

// StartInForeground is Start for a command that the user works with. If this process has the terminal, the command gets it until
// its end, so that it can read from it and gets Ctrl-C.
func StartInForeground(cmd *exec.Cmd) (*Process, error) {
	cmd.SysProcAttr = attributes()
	return start(cmd, lendTerminal(cmd.SysProcAttr))
}

func start(cmd *exec.Cmd, atEnd func()) (*Process, error) {
	cmd.WaitDelay = cmp.Or(cmd.WaitDelay, time.Second) // A program that the command has started may hold the output open.
	p := &Process{cmd: cmd, ended: make(chan struct{})}
	started := make(chan error)
	go func() {
		defer close(p.ended)
		defer atEnd()
		p.run(started)
	}()

	if err := <-started; err != nil {
		<-p.ended
		return nil, err
	}
	return p, nil
}

func (p *Process) run(started chan<- error) {
	// Linux sends the signal of a parent's death when the thread ends that has started the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	if err := p.cmd.Start(); err != nil {
		started <- err
		return
	}

	release, err := tie(p.cmd.Process)
	if err == nil {
		defer release()
	} else {
		_ = p.cmd.Process.Kill()
	}
	started <- err
	_ = p.cmd.Wait() // State tells the outcome.
}

// ID returns the process id.
func (p *Process) ID() int { return p.cmd.Process.Pid }

// Ended is closed when the process has ended and all its output is written.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// State waits for the end, and tells how it came.
func (p *Process) State() *os.ProcessState {
	<-p.ended
	return p.cmd.ProcessState
}

// Signal sends a signal to the process and to the programs that it has started, unless it has ended.
func (p *Process) Signal(sig os.Signal) {
	select {
	case <-p.ended:
	default:
		_ = signalGroup(p.cmd.Process, sig) // It may have ended just now.
	}
}

// Stop asks the process to end, kills it after grace, and returns when it has ended.
func (p *Process) Stop(grace time.Duration) {
	_ = terminate(p.cmd.Process) // It may have ended already.
	select {
	case <-p.ended:
	case <-time.After(grace):
		_ = p.cmd.Process.Kill()
		<-p.ended
	}
}
