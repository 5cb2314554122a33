// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"slices"

	"gregor/internal/cli/command"
)

// With gregor.flush.replicas=all-but-one, a replica may lack acknowledged records after a crash, or with a full or failed disk. The
// controller calls it a candidate, and elects the better of any two (meta/plan/candidates.go). Such a partition needs no unclean
// election, although no single replica is known to have every record.

// leadAlone returns the replicas of a partition without a leader that the controller elects without comparing logs.
func (p partitionView) leadAlone() []int32 {
	if len(p.ISR) == 0 {
		return p.Eligible
	}
	return except(p.ISR, p.Candidates)
}

// inService returns those of the replicas whose brokers and log directories are online.
func (v *clusterView) inService(p partitionView, replicas []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool {
		b, registered := v.broker(id)
		return !registered || b.Fenced || slices.Contains(p.Offline, id)
	})
}

// candidatesReason is noLeaderReason for a partition that has a candidate, and at least one other replica that can be elected.
func (v *clusterView) candidatesReason(p partitionView) string {
	const mayLack = "may lack acknowledged records after a crash or a full or failed disk"
	alone := p.leadAlone()
	all := slices.Sorted(slices.Values(slices.Concat(alone, p.Candidates)))
	running := v.inService(p, p.Candidates)
	slices.Sort(running)

	switch awaited := except(all, running); {
	case len(running) > 1:
		return fmt.Sprintf("brokers %s %s, so the controller compares their logs", command.JoinIDs(running), mayLack)
	case len(running) == 1 && len(awaited) == 1:
		return fmt.Sprintf("broker %d %s, so broker %d must come back too", running[0], mayLack, awaited[0])
	case len(running) == 1:
		return fmt.Sprintf("broker %d %s, so one of brokers %s must come back too", running[0], mayLack, command.JoinIDs(awaited))
	}

	reason := fmt.Sprintf("two of brokers %s must come back, because one alone %s", command.JoinIDs(all), mayLack)
	for _, id := range alone {
		reason += fmt.Sprintf("; broker %d is enough if it has stopped cleanly", id)
	}
	return reason
}

func except(replicas, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return slices.Contains(others, id) })
}
