// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/plural"
	"gregor/internal/base/wait"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
)

// doExecute begins what the file asks for and prints what to feed to --execute
// to go back.
func (t *reassignTool) doExecute(ctx context.Context, raw []byte) error {
	a, err := reassign.ParsePlan(raw)
	if err != nil {
		return err
	}
	if err := a.Check(); err != nil {
		return err
	}

	moves, err := t.ongoing(ctx, nil)
	if err != nil {
		return err
	}
	if !t.additional.Given && len(moves) > 0 {
		return &terseError{"Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a new partition assignment in addition to the existing one. The --additional flag can also be used to change the throttle by resubmitting the current reassignment."}
	}

	alive, err := t.brokers(ctx)
	if err != nil {
		return err
	}
	var named []int32
	for _, tp := range a.List {
		named = append(named, a.Replicas[tp]...)
	}
	for _, id := range java.IDSet(named) {
		if !slices.Contains(alive, id) {
			return fmt.Errorf("Unknown broker id %d", id)
		}
	}

	current, err := t.replicas(ctx, a.List, true)
	if err != nil {
		return err
	}
	if err := t.printCurrent(ctx, "Current partition replica assignment\n\n%s\n\nSave this to use as the --reassignment-json-file option during rollback\n", current, alive); err != nil {
		return err
	}

	rate, dirRate := t.throttle.Int(), t.dirThrottle.Int()
	if rate >= 0 || dirRate >= 0 {
		t.env.println("Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.")
	}
	if rate >= 0 {
		// Differs from Kafka, which times out at a source that is down, and leaves the throttles of the topics without a move.
		proposed := reassign.ProposedMoves(moves, a.Replicas, current)
		absent := slices.DeleteFunc(reassign.BrokersOf(proposed), func(id int32) bool { return slices.Contains(alive, id) })
		if err := reassign.SetThrottle(ctx, t.request, proposed, rate, absent...); err != nil {
			return java.Exception(err)
		}
		t.env.printf("The inter-broker throttle limit was set to %d B/s\n", rate)
	}
	if dirRate >= 0 {
		if err := reassign.SetDirThrottle(ctx, t.request, reassign.SortedReplicas(a.Dirs), dirRate); err != nil {
			return java.Exception(err)
		}
		t.env.printf("The replica-alter-dir throttle limit was set to %d B/s\n", dirRate)
	}

	refused, err := t.alter(ctx, a.Replicas)
	if err != nil {
		return err
	}
	if len(refused) > 0 {
		return &terseError{"Error reassigning partition(s):\n" + refusals(refused)}
	}
	t.env.printf("Successfully started partition %s for %s\n", plural.Noun(len(a.Replicas), "reassignment"), java.CommaList(client.SortedPartitions(a.Replicas)))
	return t.moveDirs(ctx, a.Dirs)
}

// doCancel undoes what of the file is under way.
func (t *reassignTool) doCancel(ctx context.Context, raw []byte) error {
	a, err := reassign.ParsePlan(raw)
	if err != nil {
		return err
	}

	moves := map[client.TopicPartition]reassign.Ongoing{}
	if len(a.List) > 0 {
		if moves, err = t.ongoing(ctx, a.List); err != nil {
			return err
		}
	}
	undo := map[client.TopicPartition][]int32{}
	for tp := range moves {
		undo[tp] = nil
	}
	if len(undo) == 0 {
		t.env.println("None of the specified partition reassignments are active.")
	} else {
		refused, err := t.alter(ctx, undo)
		if err != nil {
			return err
		}
		if len(refused) > 0 {
			return &terseError{fmt.Sprintf("Error cancelling partition %s for:\n%s", plural.Noun(len(refused), "reassignment"), refusals(refused))}
		}
		t.env.printf("Successfully cancelled partition %s for: %s\n", plural.Noun(len(undo), "reassignment"), java.CommaList(client.SortedPartitions(undo)))
	}

	states, err := t.dirStates(ctx, reassign.SortedReplicas(a.Dirs))
	if err != nil {
		return err
	}
	back := map[reassign.Replica]string{}
	for r, s := range states {
		if s.Future != "" {
			back[r] = s.Current
		}
	}
	if len(back) == 0 {
		t.env.printf("None of the specified partition moves are active.") // no line end, as in Kafka
	} else if err := t.moveDirs(ctx, back); err != nil {
		return err
	}

	if t.keepThrottles.Given {
		return nil
	}
	return t.clearThrottles(ctx, a)
}

// brokers are the ids of those alive.
func (t *reassignTool) brokers(ctx context.Context) ([]int32, error) {
	meta, err := t.adm.BrokerMetadata(ctx)
	if err != nil {
		return nil, java.Exception(client.RequestError(err, "listNodes"))
	}
	return meta.Brokers.NodeIDs(), nil
}

// replicas are those that partitions have. Unless whole topics are asked for,
// what list names must all be there.
func (t *reassignTool) replicas(ctx context.Context, list []client.TopicPartition, only bool) (map[client.TopicPartition][]int32, error) {
	topics, err := t.describe(ctx, list)
	if err != nil {
		return nil, err
	}
	out := map[client.TopicPartition][]int32{}
	for _, name := range client.TopicsOf(list) {
		if topics[name].Err != nil {
			return nil, fmt.Errorf("org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Topic %s not found.", name)
		}
		for _, p := range topics[name].Partitions {
			if tp := (client.TopicPartition{Topic: name, Partition: p.Partition}); !only || slices.Contains(list, tp) {
				out[tp] = p.Replicas
			}
		}
	}
	if !only {
		return out, nil
	}
	var gone []client.TopicPartition
	for _, tp := range list {
		if out[tp] == nil {
			gone = append(gone, tp)
		}
	}
	if len(gone) > 0 {
		words := java.Join(java.PartitionOrder(gone), ", ")
		return nil, errors.New("org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Unable to find partition: " + words)
	}
	return out, nil
}

// printCurrent prints replicas with the directories of those on live brokers.
func (t *reassignTool) printCurrent(ctx context.Context, format string, current map[client.TopicPartition][]int32, alive []int32) error {
	var asked []reassign.Replica
	for _, tp := range client.SortedPartitions(current) {
		for _, r := range current[tp] {
			if slices.Contains(alive, r) {
				asked = append(asked, reassign.Replica{TopicPartition: tp, Broker: r})
			}
		}
	}
	states, err := t.dirStates(ctx, asked)
	if err != nil {
		return err
	}
	dirs := map[reassign.Replica]string{}
	for r, s := range states {
		if s.Current != "" {
			dirs[r] = s.Current
		}
	}
	line, err := reassign.FormatPlan(current, dirs)
	if err != nil {
		return err
	}
	t.env.printf(format, line)
	return nil
}

// moveDirs asks brokers to move replicas between their directories, again and
// again while a replica is not there yet.
func (t *reassignTool) moveDirs(ctx context.Context, dirs map[reassign.Replica]string) error {
	left := map[reassign.Replica]string{}
	for r, d := range dirs {
		left[r] = d
	}
	deadline := time.Now().Add(time.Duration(t.timeout.Int()) * time.Millisecond)
	for len(left) > 0 {
		done, refused, err := reassign.AlterDirs(ctx, t.cl, left)
		if err != nil {
			return java.Exception(err)
		}
		if len(refused) > 0 {
			return fmt.Errorf("Failed to alter dir for %s", refused[0])
		}
		for _, r := range done {
			t.env.printf("Successfully started moving log directory to %s for replica %s with broker %d \n", left[r], r.TopicPartition, r.Broker)
			delete(left, r)
		}
		if len(left) == 0 {
			return nil
		}
		if !time.Now().Before(deadline) {
			return &terseError{fmt.Sprintf("Timed out before log directory %s could be started for: %s",
				plural.Noun(len(left), "move"), java.CommaList(reassign.SortedReplicas(left)))}
		}
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
