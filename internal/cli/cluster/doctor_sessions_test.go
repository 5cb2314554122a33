// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/testing/assert"
)

func TestSessionFindings(t *testing.T) {
	t.Parallel()
	sessionFindings := func(s knownSessions) []Finding { return checkSessions(t.Context(), []kmsg.Requestor{s}) }
	assert.Equal(t, "findings without sessions", len(sessionFindings(nil)), 0)
	assert.Equal(t, "findings of equal sessions", len(sessionFindings(map[int32]time.Duration{1: time.Second, 2: time.Second})), 0)

	list := sessionFindings(map[int32]time.Duration{3: 2 * time.Second, 1: 2 * time.Second, 2: 9 * time.Second})
	const want = "2000 on node 1, 9000 on node 2, 2000 on node 3"
	if len(list) != 1 || list[0].State != stateWarning || !strings.Contains(list[0].Found, want) {
		t.Errorf("the findings are %+v, want a warning with %q", list, want)
	}
}

// knownSessions is a broker that names these timeouts.
type knownSessions map[int32]time.Duration

func (s knownSessions) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	return resp, brokercall.Details.SetResponse(&resp.UnknownTags, activity.Details{Sessions: s})
}

func TestSessionsAreAskedOfABrokerThatKnowsThem(t *testing.T) {
	t.Parallel()
	list := checkSessions(t.Context(), []kmsg.Requestor{knownSessions{}, knownSessions{2: time.Second, 3: time.Minute}})
	if len(list) != 1 || list[0].Unknown {
		t.Errorf("the findings are %+v, want the warning from the second broker", list)
	}
}
