// SPDX-License-Identifier: Apache-2.0

package shutdown

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/probe"
	"gregor/internal/broker/quorum"
)

// watch is the Quorum of node 1 among as many voters as outcomes, which are those of
// connections to voter 1, 2 and so on.
func watch(outcomes ...probe.Outcome) *Quorum {
	var voters []quorum.Voter
	at := map[string]probe.Outcome{}
	for i, o := range outcomes {
		voters = append(voters, quorum.Voter{ID: int32(i + 1)})
		at[fmt.Sprint(i+1)] = o
	}
	return New(Config{
		NodeID: 1, Voters: func() []quorum.Voter { return voters }, Image: meta.Empty,
		Address: func(v quorum.Voter) (string, error) { return fmt.Sprint(v.ID), nil },
		Probe:   func(_ context.Context, addr string) probe.Outcome { return at[addr] },
	})
}

// Only ports that refuse connections count as stopped, and only a majority of them
// ends the wait.
func TestMajorityLost(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		outcomes []probe.Outcome
		lost     bool
	}{
		{[]probe.Outcome{probe.Listening}, false},
		{[]probe.Outcome{probe.Listening, probe.Refused}, true},
		{[]probe.Outcome{probe.Listening, probe.Refused, probe.Refused}, true},
		{[]probe.Outcome{probe.Listening, probe.Refused, probe.Listening}, false},
		{[]probe.Outcome{probe.Listening, probe.Refused, probe.Unknown}, false},
		{[]probe.Outcome{probe.Listening, probe.Unreachable, probe.Unreachable}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			lost := false
			select {
			case <-watch(c.outcomes...).MajorityLost(ctx):
				lost = true
			case <-ctx.Done():
			}
			if lost != c.lost {
				t.Errorf("%v: lost is %v", c.outcomes, lost)
			}
		})
	}
}

// A transfer of leadership ends early when nobody can take over, and after a second in
// any case.
func TestTransferLeadership(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		other probe.Outcome
		want  time.Duration
	}{{probe.Refused, checks * checkInterval}, {probe.Listening, transferTimeout}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			watch(probe.Listening, c.other, c.other).TransferLeadership(t.Context(), func(ctx context.Context) { <-ctx.Done() })
			if took := time.Since(began); took != c.want {
				t.Errorf("the transfer took %v, want %v", took, c.want)
			}
		})
	}
}
