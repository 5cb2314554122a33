// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/balance"
	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
	"gregor/internal/client/usage"
)

// This file has the parts of gregor cluster balance for a single topic (--topic), and for cancelling moves (--cancel).

// concerns tells whether the run may change a partition.
func (t *balanceTask) concerns(p client.TopicPartition) bool {
	if t.target.Topic == "" {
		return true
	}
	return p.Topic == t.target.Topic && (len(t.target.Partitions) == 0 || slices.Contains(t.target.Partitions, p.Partition))
}

// ownMoves returns those of the moves that the run concerns.
func (t *balanceTask) ownMoves(all map[client.TopicPartition]reassign.Ongoing) map[client.TopicPartition]reassign.Ongoing {
	moves := maps.Clone(all)
	maps.DeleteFunc(moves, func(p client.TopicPartition, _ reassign.Ongoing) bool { return !t.concerns(p) })
	return moves
}

// checkTarget refuses a target that cannot be reached, before anything is changed.
func (t *balanceTask) checkTarget(v *clusterView) error {
	target := t.target
	ofTopic := slices.DeleteFunc(slices.Clone(v.Partitions), func(p partitionView) bool { return p.Topic != target.Topic })
	if len(ofTopic) == 0 && v.hidden > 0 {
		return fmt.Errorf("there is no topic %s, or this user may not describe it", target.Topic)
	}
	if len(ofTopic) == 0 {
		return command.TopicError(target.Topic, kerr.UnknownTopicOrPartition, "")
	}
	for _, index := range target.Partitions {
		if index < 0 || int(index) >= len(ofTopic) {
			return fmt.Errorf("%s has no partition %d", target.Topic, index)
		}
	}

	for _, id := range target.Brokers {
		if v.isUnregistered(id) {
			return fmt.Errorf("broker %d is not registered", id)
		}
		if v.draining[id] {
			return fmt.Errorf("broker %[1]d is drained and takes no replicas; first run gregor cluster balance --undrain %[1]d --execute", id)
		}
	}

	n := len(target.Brokers)
	for _, p := range ofTopic {
		if n > 0 && target.Replicas == 0 && t.concerns(p.TopicPartition) && v.factor(p) > n {
			return fmt.Errorf("%s has %d replicas, and --to names only %s; to lower the replication factor, add --replicas %d",
				p.TopicPartition, v.factor(p), plural.Count(n, "broker"), n)
		}
	}
	return nil
}

// warnOfTarget says what makes the topic less safe, or would undo the plan.
func (t *balanceTask) warnOfTarget(ctx context.Context, adm *kadm.Client, v *clusterView, plan *balance.Plan) {
	topic, factor := t.target.Topic, t.target.Replicas
	shrinks := slices.ContainsFunc(plan.Moves, func(m balance.Move) bool { return len(m.To) < len(m.From) })
	if shrinks {
		t.say("warning: %s", fewerReplicasWarning(topic, factor, readTopicSettings(ctx, adm, topic)[topic].minInSync()))
		if warning := usage.AllButOneWarning(ctx, adm, topic, factor, ""); warning != "" {
			t.say("warning: %s", warning)
		}
	}
	if n := len(plan.Warnings); n > 0 {
		w := plan.Warnings[0]
		t.say("warning: %s fewer racks than before; %s-%d %s",
			plural.Phrase(n, "partition is put on", "partitions are put on"), w.Topic, w.Index, w.Text)
	}
	balancesItself := slices.ContainsFunc(v.responding(), func(id int32) bool { return v.isSet(id, autoBalanceSetting) })
	if len(t.target.Brokers) > 0 && balancesItself {
		t.say("warning: %s is on, so the controller may move these replicas again", autoBalanceSetting)
	}
}

// fewerReplicasWarning gets 0 for a min.insync.replicas that is unknown.
func fewerReplicasWarning(topic string, factor, minInSync int) string {
	switch {
	case factor == 1:
		return fmt.Sprintf("with 1 replica, a partition of %s is unavailable while its broker is stopped, and is lost with its disk", topic)
	case factor <= minInSync:
		return fmt.Sprintf("with %d replicas and min.insync.replicas=%d, %s refuses writes with acks=all while one of its brokers is stopped",
			factor, minInSync, topic)
	}
	return fmt.Sprintf("the surplus replicas of %s are deleted, and %d remain", topic, factor)
}

// cancelledMove is a row of the output of --cancel.
type cancelledMove struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"` // from before the move
	Target    []int32 `json:"target"`
	Cancelled bool    `json:"cancelled"`
	Error     string  `json:"error,omitempty"`
}

// cancelMoves lists the moves under way, and with --execute cancels them.
func (t *balanceTask) cancelMoves(ctx context.Context, v *clusterView, runner *reassign.Runner) (err error) {
	moves := t.ownMoves(v.Moving)
	partitions := client.SortedPartitions(moves)
	var refused map[client.TopicPartition]error
	if t.execute && len(moves) > 0 {
		if refused, err = runner.Cancel(ctx, partitions); err != nil {
			t.say("it is unknown whether moves were cancelled; gregor cluster status lists those that are left")
			return err
		}
	}

	list := []cancelledMove{}
	var rows [][]any
	for _, p := range partitions {
		m := cancelledMove{Topic: p.Topic, Partition: p.Partition, Replicas: reassign.Origin(moves[p]), Target: reassign.Target(moves[p])}
		result := "would be cancelled"
		switch refusal := refused[p]; {
		case errors.Is(refusal, kerr.NoReassignmentInProgress):
			m.Error = "the move had ended already"
		case refusal != nil:
			m.Error = client.ErrorText(refusal)
		case t.execute:
			m.Cancelled, result = true, "cancelled"
		}
		if m.Error != "" {
			result = "not cancelled: " + m.Error
		}
		list = append(list, m)
		rows = append(rows, []any{p.String(), command.JoinIDs(m.Replicas), command.JoinIDs(m.Target), result})
	}

	doc := map[string]any{"executed": t.execute, "partitions": list}
	if len(list) == 0 {
		return t.c.PrintResult(doc, "no partition is being moved")
	}
	if err := t.c.PrintTable(doc, []string{"partition", "from", "to", "result"}, rows); err != nil {
		return err
	}
	if !t.execute {
		t.say("nothing is changed without --execute")
		return nil
	}

	t.say("partitions whose moves had ended keep their new replicas")
	for _, id := range slices.Sorted(maps.Keys(v.draining)) {
		t.say("broker %[1]d is still marked as drained; to keep it, run gregor cluster balance --undrain %[1]d --execute", id)
	}
	if len(refused) > 0 {
		return fmt.Errorf("%d of %d moves were not cancelled", len(refused), len(list))
	}
	return nil
}
