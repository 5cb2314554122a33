// SPDX-License-Identifier: Apache-2.0

package keepoffsets

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// broker answers with an error code, and with the tag unless millis is 0.
type broker struct {
	code   int16
	millis uint64
}

func (b broker) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	resp := &kmsg.HeartbeatResponse{ErrorCode: b.code}
	if b.millis > 0 {
		resp.UnknownTags.Set(extension.TagKeepOffsets, binary.AppendUvarint(nil, b.millis))
	}
	return resp, nil
}

func TestOnlyTheTagConfirmsThatOffsetsAreKept(t *testing.T) {
	for name, c := range map[string]struct {
		broker broker
		err    error
		delay  time.Duration
	}{
		"a short retention":    {broker{millis: 8000}, nil, 8 * time.Second},
		"an endless retention": {broker{millis: math.MaxUint64}, nil, longestInterval},
		"Kafka":                {broker{code: kerr.UnknownMemberID.Code}, ErrUnsupported, longestRetry},
		"Kafka while it loads": {broker{}, ErrUnsupported, longestRetry},
		"a refusal":            {broker{code: kerr.GroupAuthorizationFailed.Code}, kerr.GroupAuthorizationFailed, firstRetry},
	} {
		interval, err := Ask(t.Context(), c.broker, "g")
		if !errors.Is(err, c.err) {
			t.Errorf("%s: got %v, want %v", name, err, c.err)
		}

		var s Schedule
		now := time.Unix(1_700_000_000, 0)
		s.Note(now, interval, err)
		assert.Equal(t, name+": due before the delay", s.IsDue(now.Add(c.delay-1)), false)
		assert.Equal(t, name+": due after the delay", s.IsDue(now.Add(c.delay)), true)
		assert.Equal(t, name+": due after the clock was set back", s.IsDue(now.Add(-time.Hour)), true)
	}
}
