// SPDX-License-Identifier: Apache-2.0

// Package keepoffsets keeps the committed offsets of a group from expiring while their owner is not a member of the group.
// The request carries no offsets and does not join the group, so it can neither undo nor block a user's reset.
package keepoffsets

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
)

const (
	// longestInterval bounds the time until an owner notices a shorter retention or an upgraded broker.
	longestInterval = 10 * time.Minute
	// The delay after a failure doubles from firstRetry to longestRetry. That is less than the ten minutes after which a broker that
	// has been away first looks for expired offsets.
	firstRetry   = time.Second
	longestRetry = 4 * time.Minute
)

// ErrUnsupported means that the group's coordinator does not know the request.
var ErrUnsupported = errors.New("the broker cannot keep offsets for a group without members: it may be Apache Kafka")

// Ask renews the retention of a group's offsets, and returns the time after which to ask again. It needs Read on the group.
func Ask(ctx context.Context, cl kmsg.Requestor, group string) (time.Duration, error) {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.Generation = group, -1
	req.UnknownTags.Set(extension.TagKeepOffsets, nil)
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.UnknownMemberID) {
		return 0, ErrUnsupported // A broker that ignores the tag sees the heartbeat of an unknown member.
	}
	if err != nil {
		return 0, fmt.Errorf("group %s: %w", group, err)
	}

	content, _ := extension.Find(&resp.UnknownTags, extension.TagKeepOffsets)
	millis, size := binary.Uvarint(content)
	if size <= 0 {
		return 0, ErrUnsupported
	}
	return time.Duration(min(millis, uint64(longestInterval.Milliseconds()))) * time.Millisecond, nil
}

// Schedule decides when to call Ask for one group. The zero value is due.
type Schedule struct {
	askedAt time.Time
	// delay is the time from askedAt to the next request. retryDelay is the same after a failure, and 0 after a success.
	delay, retryDelay time.Duration
}

// IsDue goes by the wall clock, as the retention does. So a request follows at once when a suspended machine resumes.
func (s *Schedule) IsDue(now time.Time) bool { return now.Round(0).Sub(s.askedAt).Abs() >= s.delay }

// Note takes the results of Ask.
func (s *Schedule) Note(now time.Time, interval time.Duration, err error) {
	s.askedAt = now
	switch {
	case err == nil:
		s.delay, s.retryDelay = interval, 0
	case errors.Is(err, ErrUnsupported):
		s.delay, s.retryDelay = longestRetry, 0
	default:
		s.retryDelay = min(max(2*s.retryDelay, firstRetry), longestRetry)
		s.delay = s.retryDelay
	}
}
