// SPDX-License-Identifier: Apache-2.0

package iceberg

import "time"

// A merge holds up the records, so upkeep waits while a task catches up. These limits keep the number of files small if it never does.
const (
	maxPostponedCommits = 20
	maxPostponement     = 30 * time.Minute
)

// catchUp lasts from when a task is found to be behind, until its table has that backlog or upkeep has found nothing more to do.
// The zero value stands for none.
type catchUp struct {
	began time.Time
	// commits counts those since began.
	commits int
}

// begin does nothing during a catch-up.
func (c *catchUp) begin(now time.Time) {
	if c.began.IsZero() {
		*c = catchUp{began: now}
	}
}

func (c *catchUp) postponesUpkeep(now time.Time) bool {
	return !c.began.IsZero() && c.commits < maxPostponedCommits && now.Sub(c.began) < maxPostponement
}
