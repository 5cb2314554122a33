// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"testing"
	"time"

	"gregor/internal/diagnose"
)

func TestWhenCausesBegan(t *testing.T) {
	c := newCollector(nil, DefaultTolerance)
	for second := int64(1); second <= 3; second++ {
		s := &Snapshot{At: time.Unix(second, 0), Brokers: []Broker{
			{Broker: diagnose.Broker{ID: 1, Silent: true}}, {Broker: diagnose.Broker{ID: 2, Silent: second > 1}}, {Broker: diagnose.Broker{ID: 3, Fenced: true}},
		}}
		s.Facts.Quorum.Voters = []diagnose.Replica{{ID: 3, LastFetch: time.Unix(-5, 0)}}
		if second > 1 {
			s.Groups = []*Group{{Group: diagnose.Group{ID: "g", Members: 1, Rebalances: 99}}}
		}
		c.buildFacts(t.Context(), s)
		c.last = s
	}
	got := map[string]onset{}
	for _, cause := range c.last.Causes(&c.last.Facts) {
		got[cause.Subject] = onset{cause.Since, cause.SinceBefore}
	}
	for subject, want := range map[string]onset{
		"1": {time.Unix(1, 0), true}, "2": {time.Unix(2, 0), false}, "3": {time.Unix(-5, 0), false}, "g": {time.Unix(2, 0), true},
	} {
		if got[subject] != want {
			t.Errorf("%s: got %v, want %v", subject, got[subject], want)
		}
	}
}
