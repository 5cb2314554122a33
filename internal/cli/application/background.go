// SPDX-License-Identifier: Apache-2.0

package application

import (
	"io"
	"time"

	"gregor/internal/base/procgroup"
)

// Start starts the command in the background, with further variables as name=value. Out must be set.
//
// A wrapper such as `sh -c` or `npm start` can end at a signal while its child still shuts down. So the process counts as ended only
// when all its children have closed the output too, or patience after the wrapper's end.
func (c Command) Start(patience time.Duration, variables ...string) (*procgroup.Process, error) {
	cmd := c.prepare()
	cmd.Env = append(cmd.Env, variables...)
	cmd.WaitDelay = patience
	cmd.Stdout = struct{ io.Writer }{c.Out} // Package exec would hand a file to the command, and not notice when it is closed.
	if c.Err == c.Out {
		cmd.Stderr = cmd.Stdout
	}
	return procgroup.Start(cmd)
}

// Status waits for the end of a process, and returns its status as a shell would.
func Status(p *procgroup.Process) int { return statusOf(p.State()) }
