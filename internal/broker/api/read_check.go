// SPDX-License-Identifier: Apache-2.0

package api

import "context"

// ReadCheck takes part in the reads of a consumer's Fetch or a ShareFetch. The calls for one request do not overlap, and must not block.
//
// A handler around the API could not do this by itself, because a request in a session does not name its partitions.
type ReadCheck interface {
	// OnRead is called each time that a partition is read, also after a wait for records. An error becomes the error of the
	// partition, whose records are then not sent.
	OnRead(topic string, partition int32) error
	// SkipsTo tells whether a Fetch below the start of a log reads from that start, instead of failing with OFFSET_OUT_OF_RANGE.
	SkipsTo(topic string, partition int32, start int64) bool
}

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
