// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/balance"
	"gregor/internal/base/plural"
	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
)

// This file has the parts of gregor cluster balance for --drain and --undrain.
//
// A setting marks a drained broker, so that it gets no new replicas, or with --leaders no new leaders. The mark is set before the
// moves begin, and only if the plan can reach its goal. A run that fails later removes the marks that it has set, unless it was
// interrupted: the next run then continues. Whenever a failed run leaves a mark, it says so.

const (
	drainSetting       = "gregor.broker.drain"
	maintenanceSetting = "gregor.broker.maintenance"
	// leaderChangeTime is how long brokers may take to learn of an election.
	leaderChangeTime = 10 * time.Second
)

// drainKind has the words for one of the two ways to drain a broker.
type drainKind struct {
	setting string
	state   string // of a broker with the mark
	flags   string // that --undrain needs to reverse it
	effect  string // on a broker without the mark
}

func (t *balanceTask) drainKind() drainKind {
	if t.leadersOnly {
		return drainKind{
			setting: maintenanceSetting, state: "in maintenance", flags: " --leaders", effect: "it may still lead new partitions",
		}
	}
	return drainKind{setting: drainSetting, state: "drained", effect: "it may still get new partitions"}
}

// remaining returns how many replicas, or with --leaders how many leaders, the plan leaves on a broker.
func (t *balanceTask) remaining(plan *balance.Plan, id int32) int {
	if t.leadersOnly {
		return plan.ShareAfter(id).Leaders
	}
	return plan.ShareAfter(id).Replicas
}

// undrainable returns the brokers of --drain that the plan does not free.
func (t *balanceTask) undrainable(plan *balance.Plan) []int32 {
	return slices.DeleteFunc(slices.Clone(t.drain), func(id int32) bool { return t.remaining(plan, id) == 0 })
}

// dropFutileMoves removes the moves of a drain that cannot take a single replica away. They would only change leaders.
func (t *balanceTask) dropFutileMoves(plan *balance.Plan) {
	if copies, _ := plan.Copies(); copies == 0 && !t.leadersOnly && len(t.undrainable(plan)) > 0 {
		plan.Moves, plan.After = nil, plan.Before
	}
}

// mayOvertake reports whether a run that begins or ends a maintenance need not wait for a move, which can take hours under a low
// throttle. The planner cannot change the leader of a moving partition, so the move must involve no broker whose leaders are to change.
func (t *balanceTask) mayOvertake(v *clusterView, m reassign.Ongoing) bool {
	named := slices.Concat(t.drain, t.undrain)
	if !t.leadersOnly || len(named) == 0 || t.hasThrottle {
		return false
	}
	return !slices.ContainsFunc(m.Replicas, func(id int32) bool { return slices.Contains(named, id) || v.isSet(id, maintenanceSetting) })
}

// warnOfMaintenance names the brokers in maintenance that a plan cannot do without.
func (t *balanceTask) warnOfMaintenance(v *clusterView, plan *balance.Plan) {
	for _, b := range v.Brokers {
		if !v.isSet(b.ID, maintenanceSetting) || slices.Contains(t.undrain, b.ID) {
			continue
		}
		added := 0
		for _, m := range plan.Moves {
			if slices.Contains(m.To, b.ID) && !slices.Contains(m.From, b.ID) {
				added++
			}
		}
		if added > 0 {
			t.say("warning: broker %d is in maintenance, but gets %s for which no other broker fits; keep it running until the moves end",
				b.ID, plural.Count(added, "replica"))
		}
	}
}

// checkUndrain fails unless all brokers of --undrain are up, because only such a broker takes a setting.
func (t *balanceTask) checkUndrain(v *clusterView) error {
	for _, id := range t.undrain {
		if !slices.Contains(v.responding(), id) {
			return fmt.Errorf("broker %d is down; start it before --undrain", id)
		}
	}
	return nil
}

// removeMarks removes both marks from the brokers of --undrain.
func (t *balanceTask) removeMarks(ctx context.Context, adm *kadm.Client, v *clusterView) error {
	for _, id := range t.undrain {
		for _, setting := range []string{drainSetting, maintenanceSetting} {
			if v.lacksSetting(id, setting) {
				continue
			}
			refusal, err := alterMark(ctx, adm, id, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: setting})
			switch {
			case err != nil:
				return fmt.Errorf("remove %s from broker %d: %w", setting, id, err)
			case refusal != nil:
				t.say("broker %d keeps %s if it has that mark: %s", id, setting, client.ErrorText(refusal))
			case v.isSet(id, setting):
				t.say("broker %d no longer has the mark %s", id, setting)
			}
		}
	}
	return nil
}

// setMarks marks the brokers of --drain that the plan frees, and returns those that had no mark before. Apache Kafka does not
// have the settings, and draining works there too.
func (t *balanceTask) setMarks(ctx context.Context, adm *kadm.Client, v *clusterView, plan *balance.Plan) (marked []int32, _ error) {
	kind := t.drainKind()
	for _, id := range t.drain {
		switch {
		case t.remaining(plan, id) > 0 || v.isSet(id, kind.setting):
		case !slices.Contains(v.responding(), id):
			t.say("broker %d is down and cannot be marked: %s", id, kind.effect)
		case v.lacksSetting(id, kind.setting):
			t.say("broker %d does not have the setting %s: %s", id, kind.setting, kind.effect)
		default:
			refusal, err := alterMark(ctx, adm, id, kadm.AlterConfig{Name: kind.setting, Value: new("true")})
			if err != nil {
				return marked, err
			}
			if refusal != nil {
				t.say("broker %d does not accept %s (%s): %s", id, kind.setting, refusal, kind.effect)
				continue
			}
			marked = append(marked, id)
		}
	}
	return marked, nil
}

// alterMark returns the broker's refusal apart from the failure of the request.
func alterMark(ctx context.Context, adm *kadm.Client, id int32, change kadm.AlterConfig) (refusal, err error) {
	results, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{change}, id)
	if err == nil && len(results) > 0 {
		return results[0].Err, nil
	}
	return nil, err
}

// takeBackMarks removes the marks that a failed run has set, and returns the brokers that keep theirs.
func (t *balanceTask) takeBackMarks(ctx context.Context, adm *kadm.Client, marked []int32) (kept []int32) {
	ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
	defer cancel()
	kind := t.drainKind()
	for _, id := range marked {
		refusal, err := alterMark(ctx, adm, id, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: kind.setting})
		if refusal != nil || err != nil {
			kept = append(kept, id)
			continue
		}
		t.say("broker %d is not %s, and its mark was removed again", id, kind.state)
	}
	return kept
}

// tellMarks names the brokers of --drain that have a mark at the end of the run, from this run or an earlier one.
func (t *balanceTask) tellMarks(v *clusterView, marked []int32) {
	kind := t.drainKind()
	for _, id := range t.drain {
		if slices.Contains(marked, id) || v.isSet(id, kind.setting) {
			t.say("broker %[1]d is marked as %[2]s; to end that, run gregor cluster balance --undrain %[1]d%[3]s --execute",
				id, kind.state, kind.flags)
		}
	}
}

// drainFailure returns the error of a run whose plan does not free all brokers of --drain, or else nil.
func (t *balanceTask) drainFailure(plan *balance.Plan) error {
	stuck := t.undrainable(plan)
	if len(stuck) == 0 {
		return nil
	}

	changes := "nothing was changed"
	if len(plan.Moves) > 0 || len(t.undrain) > 0 || len(stuck) < len(t.drain) {
		changes = fmt.Sprintf("%s changed, and the broker was not marked", plural.Phrase(len(plan.Moves), "partition was", "partitions were"))
	}
	id, n := stuck[0], t.remaining(plan, stuck[0])
	if t.leadersOnly {
		return fmt.Errorf("broker %d still leads %s; %s. Wait until other replicas are in sync, or add some with --topic and --replicas",
			id, plural.Count(n, "partition"), changes)
	}
	return fmt.Errorf("%s cannot leave broker %d; %s. To move only its leaders away for maintenance, add --leaders",
		plural.Count(n, "replica"), id, changes)
}

// awaitNoLeaders fails unless the brokers soon lead no partition. The order of replicas does not prove that, because an
// election can fail.
func awaitNoLeaders(ctx context.Context, cl *kgo.Client, brokers []int32) error {
	for began := time.Now(); ; {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
		if err == nil {
			err = checkNoLeaders(resp.Topics, brokers)
		}
		if err == nil || time.Since(began) > leaderChangeTime || wait.Sleep(ctx, 100*time.Millisecond) != nil {
			return err
		}
	}
}

func checkNoLeaders(topics []kmsg.MetadataResponseTopic, brokers []int32) error {
	for _, t := range topics {
		for _, p := range t.Partitions {
			if slices.Contains(brokers, p.Leader) {
				at := client.TopicPartition{Topic: command.Deref(t.Topic), Partition: p.Partition}
				return fmt.Errorf("broker %d still leads %s (see gregor cluster status)", p.Leader, at)
			}
		}
	}
	return nil
}
