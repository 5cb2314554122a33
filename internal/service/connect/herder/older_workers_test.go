// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/service/connect/plan"
	"gregor/internal/testing/assert"
)

func groupWith(clientID string) kmsg.DescribeGroupsResponseGroup {
	return kmsg.DescribeGroupsResponseGroup{Group: "g", Members: []kmsg.DescribeGroupsResponseGroupMember{
		{MemberID: "m", ClientID: clientID, ProtocolMetadata: plan.Metadata{URL: "http://a:8083/"}.Encode(plan.Sessioned)},
	}}
}

func TestAWorkerStaysOutOfAGroupWithAnOlderOne(t *testing.T) {
	const own = clientIDPrefix + "a:8083"
	for _, c := range []struct {
		name, clientID, version string
		refused                 bool
		questions               int32 // in two checks
	}{
		{"an older worker", own, "0.9.0", true, 2},
		{"the previous release", own, "0.10.0", false, 1},
		{"a later release", own, "1.2.0", false, 1},
		{"a worker that has crashed", own, "", false, 1},
		{"a Java worker", "connect-1", "0.9.0", false, 0},
	} {
		var older olderWorkers
		var questions atomic.Int32
		for range 2 {
			err := older.check(t.Context(), groupWith(c.clientID), func(context.Context, string) string {
				questions.Add(1)
				return c.version
			})
			assert.Equal(t, c.name+" keeps this one out", err != nil, c.refused)
		}
		assert.Equal(t, "the questions to "+c.name, questions.Load(), c.questions)
	}
}

func TestAMemberIsAskedOnceItsGroupIsStable(t *testing.T) {
	var older olderWorkers
	ask := func(context.Context, string) string { return "0.9.0" }
	rebalancing := groupWith(clientIDPrefix)
	rebalancing.Members[0].ProtocolMetadata = nil
	assert.NoError(t, older.check(t.Context(), rebalancing, ask))

	err := older.check(t.Context(), groupWith(clientIDPrefix), ask)
	assert.Result(t, "the refusal", "", err, "error: upgrade all workers to 0.10 first, or stop all workers")
}
