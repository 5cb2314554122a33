// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"maps"
	"slices"
)

// NoteMove is called for each partition that is being reassigned, and fills Moves.
func (f *Facts) NoteMove(topic string, partition int32, adding, isr []int32) {
	if awaited := OutOfSync(adding, isr, nil); len(awaited) > 0 {
		f.Moves = append(f.Moves, Move{topic, partition, awaited})
	}
}

// moveCauses has one cause for each broker that reassignments wait for in vain.
func (f *Facts) moveCauses() (causes []Cause) {
	inService := map[int32]bool{} // It has all registered brokers.
	for _, b := range f.Brokers {
		inService[b.ID] = !b.Fenced
	}
	waiting := map[int32][]string{}
	for _, m := range f.Moves {
		for _, id := range keep(m.Awaited, func(id int32) bool { return !inService[id] }) {
			waiting[id] = append(waiting[id], fmt.Sprintf("%s-%d", m.Topic, m.Partition))
		}
	}

	for _, id := range slices.Sorted(maps.Keys(waiting)) {
		c := brokerCause(MoveStuck, id, "Reassignments wait for broker %d",
			Say("The broker must receive a replica of {}, but is down. The reassignments continue when it returns.", Name(List(waiting[id]))))
		if _, registered := inService[id]; !registered {
			c.Severity, c.Affects = Problem, nil
			c.Detail = Say("The broker must receive a replica of {}, but is not registered, so the reassignments cannot finish.", Name(List(waiting[id])))
		}
		c.Detail = c.Detail.and("If the broker is lost, cancel them with gregor cluster balance --cancel.")
		c.Command = Command("cluster status")
		causes = append(causes, c)
	}

	for _, b := range f.Brokers {
		if b.Reporting() && !b.Fenced && len(b.StuckMoves) > 0 {
			causes = append(causes, b.stuckMoveCause())
		}
	}
	return causes
}

// stuckMoveCause is that of a running broker, which alone knows for how long it has copied nothing.
func (b Broker) stuckMoveCause() Cause {
	var partitions, leaders []string
	for _, m := range b.StuckMoves {
		partitions = append(partitions, fmt.Sprintf("%s-%d", m.Topic, m.Partition))
		if leader := fmt.Sprint("broker ", m.Leader); !slices.Contains(leaders, leader) {
			leaders = append(leaders, leader)
		}
	}

	c := brokerCause(MoveStuck, b.ID, "Reassignments to broker %d do not advance",
		Say("For several minutes the broker has copied no records of {} from {}.", Name(List(partitions)), List(leaders)))
	c.Detail = c.Detail.and("Check its log, its disks, the network between them, and that a throttle is above the rate of the producers.")
	c.Command = Command("cluster status")
	return c
}
