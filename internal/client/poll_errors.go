// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// IsTransient tells whether the error of a poll is none that ends a consumer: the
// poll's own deadline, and what a group or a log goes through and Java's
// consumer only logs.
func IsTransient(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	if lost := (*kgo.ErrDataLoss)(nil); errors.As(err, &lost) {
		return true
	}
	if session := (*kgo.ErrGroupSession)(nil); !errors.As(err, &session) {
		return false
	}
	answer := (*kerr.Error)(nil)
	return !errors.As(err, &answer) || answer.Retriable ||
		slices.Contains([]error{
			kerr.RebalanceInProgress, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.MemberIDRequired,
		}, error(answer))
}
