// SPDX-License-Identifier: Apache-2.0

package partition

import "testing"

func TestImpairedFollowerCountsOnlyAsAMemberOrBelowTheMinimum(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		isr      []Replica
		proposed bool
		hw       int64
	}{
		{"not needed", []Replica{1, 2}, false, 110},
		{"a member", []Replica{1, 2, 3}, false, 100},
		{"needed", []Replica{1}, true, 50},
	} {
		l := lead(t, Config{MinISR: 2, Durable: true}, c.isr...)
		l.SetBrokerEpoch(3, 1, t0)
		l.SetImpaired(3, true, t0)
		fetched(l, 3, 100, 100, t0)
		l.Wrote(110, 110, t0)
		fetched(l, 2, 110, 110, t0)
		if l.Proposed() != c.proposed || l.HW() != c.hw {
			t.Errorf("%s: proposed %v, high watermark %d; want %v, %d", c.name, l.Proposed(), l.HW(), c.proposed, c.hw)
		}
	}
}
