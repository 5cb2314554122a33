// SPDX-License-Identifier: Apache-2.0

// Package child runs one Java process that cannot outlive this one, and provides its certificates and files.
package child

import (
	"io"
	"os/exec"

	"gregor/internal/base/procgroup"
)

// Process is a started program. Its methods are safe for concurrent use.
type Process struct{ *procgroup.Process }

// Start runs a command with no other environment than the given one.
func Start(command, environment []string, output io.Writer) (*Process, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append([]string{}, environment...) // Nil would inherit all.
	cmd.Stdout, cmd.Stderr = output, output
	p, err := procgroup.Start(cmd)
	return &Process{p}, err
}

// Exit waits for the end, and describes it.
func (p *Process) Exit() string { return p.State().String() }
