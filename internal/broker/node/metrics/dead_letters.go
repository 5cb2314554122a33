// SPDX-License-Identifier: Apache-2.0

package metrics

import "gregor/internal/config/dlq"

// DeadLetters is the dead-letter topic of a share group, with the progress of the group's redrives in each partition.
type DeadLetters struct {
	Group, Topic string
	Redriven     []dlq.Progress
}

// deadLetters leaves out the series of a topic of which a leader has not answered.
func (c *collection) deadLetters(groups Groups, ranges map[Partition]Range) {
	for _, d := range groups.DeadLetters {
		waiting, isKnown := int64(0), true
		for i, progress := range d.Redriven {
			p := Partition{d.Topic, int32(i)}
			r, hasAnswered := ranges[p]
			isKnown = isKnown && hasAnswered && r.Start >= 0
			progress = progress.PastMarkers(r.Start, r.End, func(from int64) int64 { return groups.SkipMarkers(p, from) })
			waiting += progress.Waiting(r.Start, r.End)
		}
		if isKnown {
			c.send(groupDeadLetters, float64(waiting), "consumergroup", d.Group, "topic", d.Topic)
		}
	}
}
