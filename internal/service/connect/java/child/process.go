// SPDX-License-Identifier: Apache-2.0

// Package child runs one Java process that cannot outlive this one, and provides its certificates and files.
package child

import (
	"io"
	"os/exec"
	"runtime"
	"time"
)

// Process is a started program. Its methods are safe for concurrent use.
type Process struct {
	cmd   *exec.Cmd
	ended chan struct{}
}

// Start runs a command with no other environment than the given one.
func Start(command, environment []string, output io.Writer) (*Process, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append([]string{}, environment...) // Nil would inherit all.
	cmd.Stdout, cmd.Stderr = output, output
	cmd.WaitDelay = time.Second // A program that a plug-in has started may hold the output open.
	cmd.SysProcAttr = attributes()

	p := &Process{cmd: cmd, ended: make(chan struct{})}
	started := make(chan error)
	go p.run(started)
	return p, <-started
}

func (p *Process) run(started chan<- error) {
	defer close(p.ended)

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
	_ = p.cmd.Wait() // Exit tells the outcome.
}

// ID returns the process id.
func (p *Process) ID() int { return p.cmd.Process.Pid }

// Ended is closed when the process has ended and all its output is written.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Exit waits for the end, and describes it.
func (p *Process) Exit() string {
	<-p.ended
	return p.cmd.ProcessState.String()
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
