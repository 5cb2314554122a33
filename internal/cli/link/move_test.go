// SPDX-License-Identifier: Apache-2.0

package link

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
)

func TestFailoverAdvisesOnlyAPromotionThatCanSucceed(t *testing.T) {
	t.Parallel()
	mirrors := []linkstatus.Mirror{
		{Topic: "copying", State: linkstatus.Copying},
		{Topic: "new", State: linkstatus.FirstCopy},
		{Topic: "stopped", State: linkstatus.Stopped},
		{Topic: "paused", State: linkstatus.Paused},
		{Topic: "ended", State: linkstatus.FailedOver},
		{Topic: "stuck", State: linkstatus.Copying, Problem: "A batch is damaged."},
		{Topic: "incomplete", State: linkstatus.Copying, Missed: []linkstatus.Range{{To: 5}}},
	}
	contact := time.Unix(1, 0)
	assert.Equal(t, "with a source", promotable(&linkstatus.Link{LastContact: contact}, mirrors), []string{"copying", "new"})
	assert.Equal(t, "with a lost source", len(promotable(&linkstatus.Link{LastContact: contact, Unreachable: "why"}, mirrors)), 0)
	assert.Equal(t, "before the first round", len(promotable(&linkstatus.Link{}, mirrors)), 0)
}

func TestAFailoverIsAskedAgainIfItsLossHasChanged(t *testing.T) {
	t.Parallel()
	link := func(unreachable string, state linkstatus.State, lag int64) *linkstatus.Link {
		mirrors := []linkstatus.Mirror{{Topic: "orders", State: state, Lag: lag}}
		return &linkstatus.Link{LastContact: time.Unix(1, 0), Unreachable: unreachable, Mirrors: mirrors}
	}
	shown := link("refused", linkstatus.Copying, 3)
	for name, c := range map[string]struct {
		now  *linkstatus.Link
		want string
	}{
		"another error and lag": {link("timeout", linkstatus.Copying, 2), ""},
		"the source is back":    {link("", linkstatus.Copying, 3), "orders"},
		"the copy began again":  {link("refused", linkstatus.FirstCopy, 3), "orders"},
		"the mirror is gone":    {&linkstatus.Link{}, "orders"},
	} {
		assert.Equal(t, name, changedMirror(shown, c.now, shown.Mirrors), c.want)
	}
}

func TestPossibleLoss(t *testing.T) {
	t.Parallel()
	for want, m := range map[string]linkstatus.Mirror{
		"stopped; it is unknown":     {State: linkstatus.Stopped},
		"paused; it is unknown":      {State: linkstatus.Paused},
		"3 records behind":           {State: linkstatus.Copying, Lag: 3},
		"lag is not known":           {State: linkstatus.Copying, Lag: -1},
		"first copy is not complete": {State: linkstatus.FirstCopy},
		"has ended already":          {State: linkstatus.Promoted},
	} {
		if got := possibleLoss(&m); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWhatSyncWaitsFor(t *testing.T) {
	t.Parallel()
	status := &linkstatus.Link{
		OffsetsCopied: time.Unix(1, 0),
		Mirrors:       []linkstatus.Mirror{{Topic: "t", State: linkstatus.FirstCopy, Advice: "Wait."}},
		Groups:        []linkstatus.Group{{ID: "quiet"}, {ID: "busy", Doubt: linkstatus.NotSilent, Advice: "Stop it."}},
	}
	assert.Equal(t, "the whole link", stillBehind(status, nil, false), "t: Wait.")
	assert.Equal(t, "a quiet group", stillBehind(status, []string{"quiet"}, false), "")
	assert.Equal(t, "a busy group", stillBehind(status, []string{"busy"}, false), "group busy: Stop it.")
	assert.Equal(t, "with --stopped", stillBehind(status, []string{"busy"}, true), "")
}
