// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ConnectorBehind is the kind of a connector whose tables lack records that are overdue.
const ConnectorBehind Kind = "connector_behind"

// ConnectorNeedsAdministrator is the kind of a connector that keeps running with a fault which only a person can remove.
const ConnectorNeedsAdministrator Kind = "connector_needs_administrator"

// connectCauses has one cause for a connector, however many of its jobs have failed, are stalled or are behind.
// The faults of its tables and its need for an administrator come on top, because they outlast a restart.
func (f *Facts) connectCauses(now time.Time) (causes []Cause) {
	for _, t := range f.Tables {
		causes = append(causes, t.Causes(now)...)
	}
	if f.ConnectError != "" {
		causes = append(causes, Cause{
			Kind: ConnectUnavailable, Severity: Problem, Title: "Connect is not available", Command: Command("connect status"),
			Detail:  Say("Its connectors may have stopped. The request for their state failed: {}", fmt.Sprintf("%.300s", f.ConnectError)),
			Affects: []Link{{Title: "Connectors", Path: []string{"connectors"}}},
		})
	}
	isInNeed := map[string]bool{}
	for _, j := range f.ConnectorJobs {
		if j.Need != "" && !isInNeed[j.Connector] {
			isInNeed[j.Connector], causes = true, append(causes, j.need())
		}
	}

	reported := map[string]bool{}
	for _, j := range f.ConnectorJobs {
		if j.Failed && !reported[j.Connector] {
			reported[j.Connector], causes = true, append(causes, j.failure())
		}
	}
	for _, j := range f.ConnectorJobs {
		if !j.StalledSince.IsZero() && !reported[j.Connector] {
			reported[j.Connector], causes = true, append(causes, j.stall())
		}
	}

	var behind []ConnectorJob
	for _, j := range f.ConnectorJobs {
		if j.Overdue > 0 {
			behind = append(behind, j)
		}
	}
	slices.SortStableFunc(behind, func(a, b ConnectorJob) int { return cmp.Compare(b.Overdue, a.Overdue) })
	for _, j := range behind {
		if !reported[j.Connector] {
			reported[j.Connector], causes = true, append(causes, j.backlog())
		}
	}
	return causes
}

func (j ConnectorJob) backlog() Cause {
	advice := ""
	if j.Expiring {
		advice = " Retention will soon delete it; raise the topic's retention.ms."
	}
	return Cause{
		Kind: ConnectorBehind, Severity: Warning, Subject: j.Connector, Title: "The tables of connector " + j.Connector + " are behind",
		Detail: Say("The oldest record that {} has not written to its table is {} old.{}",
			strings.ToLower(j.Name), j.Overdue.Truncate(time.Minute), advice),
		Command: Command("connect status", j.Connector),
		Affects: []Link{{Title: "Connector " + j.Connector, Path: []string{"connectors", j.Connector}}},
	}
}

func (j ConnectorJob) need() Cause {
	return Cause{
		Kind: ConnectorNeedsAdministrator, Severity: Warning, Subject: j.Connector,
		Title:   "Connector " + j.Connector + " needs an administrator",
		Detail:  Say("In {}, {}", strings.ToLower(j.Name), shortNeed(j.Need)),
		Command: Command("connect status", j.Connector),
		Affects: []Link{{Title: "Connector " + j.Connector, Path: []string{"connectors", j.Connector}}},
	}
}

// shortNeed shows where it has cut the text, because a part of a statement must not pass for the whole.
func shortNeed(need string) string {
	need = strings.Join(strings.Fields(need), " ")
	if short := fmt.Sprintf("%.600s", need); short != need {
		return short + "… (the status has the rest)"
	}
	return need
}

func (j ConnectorJob) stall() Cause {
	return Cause{
		Kind: ConnectorStalled, Severity: Problem, Subject: j.Connector, Since: j.StalledSince,
		Title:   "Connector " + j.Connector + " makes no progress",
		Detail:  Say("{} runs, and its attempts fail: {}", j.Name, fmt.Sprintf("%.300s", j.Obstacle)),
		Command: Command("connect status", j.Connector),
		Affects: []Link{{Title: "Connector " + j.Connector, Path: []string{"connectors", j.Connector}}},
	}
}

func (j ConnectorJob) failure() Cause {
	reason, _, _ := strings.Cut(j.Trace, "\n")
	c := Cause{
		Kind: ConnectorFailed, Severity: Problem, Subject: j.Connector, Title: "Connector " + j.Connector + " has failed",
		Detail: Say("{}: {}", j.Name, fmt.Sprintf("%.300s", reason)), Command: Command("connect status", j.Connector),
		Action:  &Action{"Restart…", "connector", map[string]any{"name": j.Connector, "action": "retry"}},
		Affects: []Link{{Title: "Connector " + j.Connector, Path: []string{"connectors", j.Connector}}},
	}
	if reason == "" {
		c.Detail = Say("{} has failed on {}", j.Name, j.Worker)
	}
	if j.Record != nil {
		c.Affects = append(c.Affects, *j.Record)
	}
	return c
}

func (f *Facts) applicationCauses() (causes []Cause) {
	for _, a := range f.Applications {
		var left int64
		for _, t := range a.Tasks {
			if t.Active {
				left += max(t.Behind, 0)
			}
		}
		if left > 0 {
			causes = append(causes, Cause{
				Kind: ApplicationRestoring, Severity: Warning, Subject: a.ID, Title: "Application " + a.ID + " is restoring its state",
				Detail:  Say("Its tasks must read {} before they process input.", Count(left, "changelog record")),
				Command: Command("streams describe", a.ID), Affects: []Link{{Title: a.ID, Path: []string{"streams", a.ID}}},
			})
		}
	}
	return causes
}
