// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"syscall"
)

func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// interrupt ends the process at once, because Windows has no signal that asks a process to stop.
func interrupt(p *os.Process) error { return p.Kill() }
