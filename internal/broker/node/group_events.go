// SPDX-License-Identifier: Apache-2.0

package node

import (
	"gregor/internal/broker/coord"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/diagnose/rebalance"
)

// groupEvents logs the events of group coordinators, and counts rebalances.
func (n *Node) groupEvents() coord.Events {
	events, rebalances := coordEvents(n.logs.Logger(logCoord)), metrics.NewRebalances(n.registry)
	log := events.Note
	events.Note = func(partition int32, note coord.Note) {
		log(partition, note)
		if r, ok := note.Event.(*rebalance.Report); ok {
			rebalances.Ended(r.Type, string(r.Causes[0].Kind), r.Took(), r.Moved)
		}
	}
	return events
}
