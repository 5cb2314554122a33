// SPDX-License-Identifier: Apache-2.0

package store

import (
	"slices"
	"strings"

	"gregor/internal/service/connect/tablesink"
)

// SourceVerdict returns the worst verdict of the source connectors that have written a topic. It
// makes no statement if no such connector is known, as when the source runs in another cluster.
func (s StatusSnapshot) SourceVerdict(topic string, isSource func(connector string) bool) tablesink.Verdict {
	var verdicts []tablesink.Verdict
	for job, status := range s.Jobs {
		if !s.Topics[TopicUse{job.Connector, topic}] || !isSource(job.Connector) {
			continue
		}
		if problem := status.problem(); problem != "" {
			verdicts = append(verdicts, tablesink.InactiveSource(job.Connector, problem))
		} else if job.IsTask() {
			verdicts = append(verdicts, status.SourceReport.About(topic))
		}
	}
	if verdicts == nil {
		return tablesink.Verdict{}
	}

	// The order of the map must not change the result, because each change is written to Kafka.
	slices.SortFunc(verdicts, func(a, b tablesink.Verdict) int { return strings.Compare(a.Reason, b.Reason) })
	worst := verdicts[0]
	for _, v := range verdicts {
		worst = worst.Worse(v)
	}
	return worst
}

// WithMissingTopics returns the backlog of a sink of tables, with a gap if a source has lost a topic that the sink reads.
func (s StatusSnapshot) WithMissingTopics(b tablesink.Backlog, reads func(topic string) bool) tablesink.Backlog {
	if b.State == 0 || b.HasGap {
		return b
	}

	var missing []string
	for _, status := range s.Jobs {
		if status.SourceReport != "" {
			missing = append(missing, status.SourceReport.Missing()...)
		}
	}
	slices.Sort(missing) // The order of the map must not change the result.
	if i := slices.IndexFunc(missing, reads); i >= 0 {
		b.HasGap, b.Names.GapReason = true, "the topic "+missing[i]+" has been deleted, and its source cannot create it"
	}
	return b
}

// problem says why a job does not follow its input, or is empty.
func (s Status) problem() string {
	switch {
	case s.State == Failed:
		return "has failed"
	case s.State != Running:
		return "is " + strings.ToLower(s.State)
	case s.StalledSince != 0:
		return "is stalled"
	}
	return ""
}
