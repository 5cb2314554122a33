// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/base/wait"
)

// Poll repeats a check each second until it passes, and prints each new reason. After the limit it returns the last one.
func (e *Env) Poll(ctx context.Context, limit time.Duration, check func(context.Context) error) error {
	began := time.Now()
	printed := ""
	for {
		err := check(ctx)
		if err == nil || time.Since(began) >= limit {
			return err
		}

		if line := fmt.Sprintln("waiting:", err); line != printed {
			fmt.Fprint(e.Err, line)
			printed = line
		}
		if wait.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}
