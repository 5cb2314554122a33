// SPDX-License-Identifier: Apache-2.0

//go:build unix

package procgroup

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// tie makes the process group of p end with this process, or at release. A shell in that group waits for the end of a
// pipe that only this process holds. That also works on macOS, and for the programs that p starts.
func tie(p *os.Process) (release func(), _ error) {
	watcher := exec.Command("/bin/sh", "-c", `trap "" HUP INT QUIT TERM; read line; kill -s KILL 0`)
	watcher.Env = []string{}
	watcher.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: p.Pid}
	pipe, err := watcher.StdinPipe()
	if err != nil {
		return nil, err
	}

	err = watcher.Start()
	if err != nil && runtime.GOOS == "linux" {
		return func() {}, nil // An image may have no shell. The kernel then ends the process itself.
	}
	if err != nil {
		return nil, fmt.Errorf("starting the process that watches the program: %w", err)
	}

	return func() {
		_ = syscall.Kill(-p.Pid, syscall.SIGKILL) // The watcher keeps the group's id from being reused.
		pipe.Close()
		_ = watcher.Wait()
	}, nil
}

func terminate(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

func signalGroup(p *os.Process, sig os.Signal) error {
	return syscall.Kill(-p.Pid, sig.(syscall.Signal))
}

// lendTerminal makes the new group the terminal's foreground if this process is in the foreground. The result takes the terminal back.
func lendTerminal(attributes *syscall.SysProcAttr) (takeBack func()) {
	terminal, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return func() {}
	}
	fd, own := int(terminal.Fd()), syscall.Getpgrp()
	if foreground, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err != nil || foreground != own {
		return func() { terminal.Close() }
	}

	attributes.Foreground, attributes.Ctty = true, fd
	// The command inherits this. Ctrl-Z would suspend only its group, and the shell would go on waiting for this process.
	signal.Ignore(syscall.SIGTSTP)
	return func() {
		signal.Ignore(syscall.SIGTTOU)                       // It would suspend this process, which is in the background now.
		_ = unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, own) // The terminal may have hung up.
		terminal.Close()
	}
}
