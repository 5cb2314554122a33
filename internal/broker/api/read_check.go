// SPDX-License-Identifier: Apache-2.0

package api

import "context"

// ReadCheck is called each time that a consumer's Fetch or a ShareFetch is about to read a partition, also after a wait for
// records. An error becomes the error of the partition. The calls for one request do not overlap, and must not block.
//
// A handler around the API could not do this by itself, because a request in a session does not name its partitions.
type ReadCheck func(topic string, partition int32) error

type readCheckKey struct{}

// WithReadCheck returns the context for a request whose reads pass through check. The test broker injects faults with it.
func WithReadCheck(ctx context.Context, check ReadCheck) context.Context {
	return context.WithValue(ctx, readCheckKey{}, check)
}

// readCheckOf returns nil for a request without a check.
func readCheckOf(ctx context.Context) ReadCheck {
	check, _ := ctx.Value(readCheckKey{}).(ReadCheck)
	return check
}
