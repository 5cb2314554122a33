// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/balance"
)

// drainStep is what to do next to empty the surplus brokers. One field is set.
type drainStep struct {
	refusal error
	mark    []int32 // brokers that could still get new replicas
	moves   []balance.Move
	wait    bool // for moves that are under way
	done    bool
}

// nextDrainStep refuses what cannot succeed before it marks a broker.
func (v *clusterView) nextDrainStep(size int32) drainStep {
	surplus := v.surplus(size)
	for _, id := range surplus {
		if slices.Contains(v.Voters, id) {
			return drainStep{refusal: fmt.Errorf("broker %d is a voter, and cannot be removed", id)}
		}
	}

	var moves []balance.Move
	occupied := slices.ContainsFunc(surplus, v.hasReplicas)
	if occupied && len(v.movesThatCanEnd()) > 0 {
		return drainStep{wait: true}
	}
	if occupied {
		plan := v.planMoves(surplus, nil, balance.Options{RepairOnly: true})
		if err := checkEmptied(&plan, size); err != nil {
			return drainStep{refusal: err}
		}
		moves = plan.Moves
	}

	unmarked := slices.DeleteFunc(v.responding(), func(id int32) bool { return id < size || v.draining[id] })
	if len(unmarked) > 0 {
		return drainStep{mark: unmarked}
	}
	return drainStep{moves: moves, done: !occupied}
}

func checkEmptied(plan *balance.Plan, size int32) error {
	for _, load := range plan.After {
		if load.Broker < size || load.Replicas == 0 {
			continue
		}

		reason := "see gregor cluster status"
		if len(plan.Problems) > 0 {
			p := plan.Problems[0]
			reason = fmt.Sprintf("%s-%d: %s", p.Topic, p.Index, p.Text)
		}
		return fmt.Errorf("%d replicas cannot leave broker %d; %s", load.Replicas, load.Broker, reason)
	}
	return nil
}

// surplus returns the registered brokers that a StatefulSet of this size does not have.
func (v *clusterView) surplus(size int32) (ids []int32) {
	for _, b := range v.Brokers {
		if b.ID >= size {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// removable returns the surplus brokers that are down and that nothing needs.
func (v *clusterView) removable(size int32) []int32 {
	return slices.DeleteFunc(v.surplus(size), func(id int32) bool {
		b, _ := v.broker(id)
		return !b.Fenced || v.hasReplicas(id) || slices.Contains(v.Voters, id)
	})
}

func (v *clusterView) hasReplicas(id int32) bool {
	return slices.ContainsFunc(v.Partitions, func(p partitionView) bool { return slices.Contains(p.Replicas, id) })
}

// checkSize returns an error unless the brokers of a StatefulSet of this size are up, and all others are removable.
func (v *clusterView) checkSize(size int32) error {
	removable := v.removable(size)
	for _, id := range v.surplus(size) {
		if v.hasReplicas(id) {
			return fmt.Errorf("broker %d still has replicas: start it again, and drain it", id)
		}
		if !slices.Contains(removable, id) {
			return fmt.Errorf("broker %d has not stopped", id)
		}
	}

	up := v.responding()
	for id := range size {
		if !slices.Contains(up, id) {
			return fmt.Errorf("broker %d is not up", id)
		}
	}
	return nil
}

// checkVotersPresent also finds a stopped node that is only a controller, which does not lag while the metadata stay the same.
func (v *clusterView) checkVotersPresent(now time.Time) error {
	for _, voter := range v.quorum.Voters {
		if v.quorum.OutOfContact(voter, now) {
			return fmt.Errorf("controller %d does not answer", voter.ID)
		}
	}
	return nil
}
