// SPDX-License-Identifier: Apache-2.0

package partition

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestStanding(t *testing.T) {
	here, elsewhere := [16]byte{1}, [16]byte{2}
	durable := OpenLog{Dir: here, Durable: true}
	for _, c := range []struct {
		name          string
		found         Found
		then          func(*Standing)
		log           OpenLog
		mayLack, gone bool
		leadsFrom     int32
	}{
		{name: "an intact log", found: Found{Epoch: 5}, log: durable},
		{name: "an intact log that is not durable", found: Found{Epoch: 5}, log: OpenLog{Dir: here}},
		{name: "an intact log ignores earlier elections", found: Found{Epoch: 5}, then: func(s *Standing) { s.ElectedUnaware(9) }, log: durable},
		{name: "a lost end of a durable log", found: Found{LostEnd: true, Epoch: 5}, log: durable, leadsFrom: 6},
		{name: "a lost end of a log that is not durable", found: Found{LostEnd: true, Epoch: 5}, log: OpenLog{Dir: here},
			mayLack: true, leadsFrom: 6},
		{name: "lost durable records", found: Found{LostEnd: true, Epoch: 5}, log: OpenLog{Dir: here, Durable: true, LostDurable: true},
			mayLack: true, leadsFrom: 6},
		{name: "an election before the loss was known", found: Found{LostEnd: true, Epoch: 5},
			then: func(s *Standing) { s.ElectedUnaware(9) }, log: durable, leadsFrom: 10},
		{name: "a missing log that never had a record", found: Found{Missing: true}, log: durable, leadsFrom: 1},
		{name: "a missing log that had records", found: Found{Missing: true, HadDurablePoint: true, Epoch: 5}, log: durable,
			mayLack: true, gone: true, leadsFrom: 6},
		{name: "a missing log of another directory", found: Found{Missing: true, Epoch: 5},
			then: func(s *Standing) { s.AssignedTo(elsewhere) }, log: durable, mayLack: true, leadsFrom: 6},
		{name: "an outdated directory", found: Found{Outdated: true, Epoch: 5}, log: durable, mayLack: true, gone: true, leadsFrom: 6},
		{name: "a directory that turns out to be outdated", found: Found{Epoch: 5}, then: func(s *Standing) { s.FoundOutdated(-1) },
			log: durable, mayLack: true, gone: true, leadsFrom: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			var s Standing
			s.AssignedTo(here)
			s.Opened(c.found)
			if c.then != nil {
				c.then(&s)
			}

			assert.Equal(t, "may lack acknowledged records", s.MayLack(c.log), c.mayLack)
			assert.Equal(t, "is gone", s.IsGone(), c.gone)
			assert.Equal(t, "may lead in the first epoch that is allowed", s.MayLead(c.leadsFrom), true)
			assert.Equal(t, "may lead in the epoch before", s.MayLead(c.leadsFrom-1), false)
		})
	}
}
