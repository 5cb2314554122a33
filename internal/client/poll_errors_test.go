// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A group that rebalances or looks for its coordinator ends no consumer; one
// that may not be read does.
func TestIsTransient(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		context.DeadlineExceeded:                                   true,
		&kgo.ErrDataLoss{Topic: "t"}:                               true,
		&kgo.ErrGroupSession{Err: kerr.CoordinatorNotAvailable}:    true,
		&kgo.ErrGroupSession{Err: kerr.UnknownMemberID}:            true,
		&kgo.ErrGroupSession{Err: io.EOF}:                          true,
		&kgo.ErrGroupSession{Err: kerr.GroupAuthorizationFailed}:   false,
		&kgo.ErrGroupSession{Err: kerr.InconsistentGroupProtocol}:  false,
		kerr.TopicAuthorizationFailed:                              false,
		errors.New("unable to read record batch, not enough data"): false,
	} {
		if got := IsTransient(err); got != want {
			t.Errorf("%v: %t", err, got)
		}
	}
}
