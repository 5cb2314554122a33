// SPDX-License-Identifier: Apache-2.0

package proc

import (
	"os/exec"
	"syscall"

	"gregor/internal/testing/process"
)

// StartTied starts a command whose process cannot outlive the benchmark, and gets no signals from the terminal.
// It is the Spawn of a localgregor.Node in a benchmark that may end without running its deferred calls.
func StartTied(cmd *exec.Cmd) (*process.Process, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return process.Start(cmd)
}
