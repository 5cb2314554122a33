// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"time"
)

// uninterruptedLimit bounds steps whose context has no deadline.
const uninterruptedLimit = 30 * time.Second

// Uninterrupted returns the context for a few requests that must not stop half way. Cancelling ctx does not end it, unless that
// has happened already. It keeps the deadline of ctx.
func Uninterrupted(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return context.WithCancel(ctx)
	}

	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(uninterruptedLimit)
	}
	return context.WithDeadline(context.WithoutCancel(ctx), deadline)
}
