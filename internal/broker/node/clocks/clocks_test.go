// SPDX-License-Identifier: Apache-2.0

package clocks

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/steady"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// voter fills in the response of another controller.
type voter func(context.Context, *kmsg.ApiVersionsResponse) error

func right(_ context.Context, resp *kmsg.ApiVersionsResponse) error {
	resp.UnknownTags.Set(extension.TagClock, Tag(steady.Alone(time.Now()), time.Now()))
	return nil
}

func malformed(_ context.Context, resp *kmsg.ApiVersionsResponse) error {
	resp.UnknownTags.Set(extension.TagClock, []byte{1})
	return nil
}

func untagged(context.Context, *kmsg.ApiVersionsResponse) error { return nil }

func silent(ctx context.Context, _ *kmsg.ApiVersionsResponse) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestTheAnswersDecideHowFarAheadAWrongNodeExpiresData(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                        string
		others                      []voter
		starting, started, reported string
	}{
		{"two right voters", []voter{right, right}, "0s", "0s", "map[1:-3600 2:-3600]"},
		{"a silent voter", []voter{silent, right}, "0s", "0s", "map[2:-3600]"},
		{"no usable answer", []voter{silent, malformed}, "unknown", "unknown", "map[]"},
		{"answers without the tag", []voter{untagged, untagged}, "1h0m0s", "1h0m0s", "map[]"},
		{"two controllers", []voter{right}, "unknown", "1h0m0s", "map[1:-3600]"},
		{"a single node", nil, "unknown", "1h0m0s", "map[]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			now := func() time.Time { return time.Now().Add(time.Hour) }
			clock, started := steady.New(now(), 0), make(chan struct{})
			p := Start(Config{
				Clock: clock, Now: now, Started: started, Log: slog.New(slog.DiscardHandler),
				Voters: func() []int32 { return []int32{0, 1, 2}[:1+len(c.others)] },
				Ask: func(ctx context.Context, id int32, _ *kmsg.ApiVersionsRequest) (*kmsg.ApiVersionsResponse, error) {
					resp := &kmsg.ApiVersionsResponse{}
					return resp, c.others[id-1](ctx, resp)
				},
			})
			defer p.Close()
			ahead := func() string {
				synctest.Wait()
				if reading := clock.Read(now()); reading.IsKnown() {
					return reading.Sub(time.Now()).String()
				}
				return "unknown"
			}

			assert.Equal(t, c.name+", during the start", ahead(), c.starting)
			close(started)
			assert.Equal(t, c.name+", after the start", ahead(), c.started)
			time.Sleep(time.Minute)
			assert.Equal(t, c.name+", a minute later", ahead(), c.started)
			assert.Equal(t, c.name+", the report", fmt.Sprint(p.SecondsAhead()), c.reported)
		})
	}
}

func TestABrokerThatReachesOnlyOneVoterReportsThatExpiryWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		started, repaired := make(chan struct{}), time.Now().Add(time.Hour)
		close(started)
		p := Start(Config{
			NodeID: 9, Clock: steady.New(time.Now(), 0), Now: time.Now, Started: started, Log: slog.New(slog.NewTextHandler(&log, nil)),
			Voters: func() []int32 { return []int32{1, 2, 3} },
			Ask: func(ctx context.Context, id int32, _ *kmsg.ApiVersionsRequest) (*kmsg.ApiVersionsResponse, error) {
				resp := &kmsg.ApiVersionsResponse{}
				if id == 1 || (id == 2 && time.Now().After(repaired)) {
					return resp, right(ctx, resp)
				}
				return resp, silent(ctx, resp)
			},
		})

		time.Sleep(patience / 2)
		assert.Equal(t, "soon after the start", fmt.Sprint(p.Awaited()), "[]")
		time.Sleep(time.Minute)
		assert.Equal(t, "a minute later", fmt.Sprint(p.Awaited()), "[2 3]")
		time.Sleep(time.Hour)
		assert.Equal(t, "when a second voter answers", fmt.Sprint(p.Awaited()), "[]")

		p.Close()
		assert.Equal(t, "the warnings", strings.Count(log.String(), "nothing expires"), 2)
		assert.Equal(t, "the lines about the end of the wait", strings.Count(log.String(), "expires again"), 1)
	})
}
