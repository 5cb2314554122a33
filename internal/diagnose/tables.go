// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"time"
)

// The kinds of connectors that keep exact copies of tables.
const (
	TableGivenUp  Kind = "table_given_up"
	TableGap      Kind = "table_gap"
	TableOverflow Kind = "table_overflow"
)

// Tables is what a running task reports about its tables.
type Tables struct {
	Connector string
	Task      int
	// Gap says why a table may differ from its source permanently. It is empty if none does.
	Gap string
	// Overflow sums up the values that fit no column, the last of which came at OverflowAt.
	Overflow   string
	OverflowAt time.Time
	// GivenUp has the first of the GivenUpCount tables without which a source keeps running.
	GivenUp      []GivenUpTable
	GivenUpCount int
}

// GivenUpTable is a table that waits for a person.
type GivenUpTable struct{ Table, Reason, Remedy string }

// OverflowNote says where the values of Overflow are.
func (t Tables) OverflowNote() string {
	return "values that fit no column exactly are kept in _kafka_overflow: " + t.Overflow
}

// Causes returns the faults of the tables.
func (t Tables) Causes(now time.Time) (causes []Cause) {
	cause := func(kind Kind, table, title string, detail Text) Cause {
		return Cause{
			Kind: kind, Severity: Warning, Subject: fmt.Sprintf("%s:%d:%s", t.Connector, t.Task, table),
			Title: "Connector " + t.Connector + " " + title, Detail: detail, Command: Command("connect status", t.Connector),
			Affects: []Link{{Title: "Connector " + t.Connector, Path: []string{"connectors", t.Connector}}},
		}
	}
	const givenUp = "no longer copies all tables"
	for _, table := range t.GivenUp {
		c := cause(TableGivenUp, table.Table, givenUp, Say("The reason: {}.", table.Reason))
		causes = append(causes, c.withRemedy("{}", table.Remedy))
	}
	if t.GivenUpCount > len(t.GivenUp) {
		causes = append(causes, cause(TableGivenUp, "", givenUp, Say("The source has given up {} tables in all.", t.GivenUpCount)))
	}
	if t.Gap != "" {
		causes = append(causes, cause(TableGap, "", "has an incomplete table", Say("In task {}, {}.", t.Task, t.Gap)))
	}

	// The values stay in that column for good, so the warning ends a day after the last one.
	if t.Overflow != "" && now.Sub(t.OverflowAt) < day {
		c := cause(TableOverflow, "", "has values without a column", Say("In task {}, {}.", t.Task, t.OverflowNote()))
		causes = append(causes,
			c.withRemedy("Read them from that column, correct their producer, or declare their types for a new table (json.columns)."))
	}
	return causes
}
