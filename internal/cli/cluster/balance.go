// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/balance"
	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/reassign"
	"gregor/internal/client/units"
)

// balanceTask is one run of `gregor cluster balance`.
//
// The command for balancing waits for the moves under way, plans once, and checks that each batch has reached
// its targets. It repeats its requests for five minutes while brokers or the controller change, and waits for a
// broker that is down for as long as that is registered.
//
// The command sets gregor.broker.drain or gregor.broker.maintenance only if its plan frees the broker. An
// interrupted run leaves the mark, because the cluster completes its batch.
type balanceTask struct {
	c                    *command.Connection
	execute, leadersOnly bool
	cancel               bool
	drain, undrain       []int32
	target               balance.Target // Its Topic is empty unless the run is for one topic.
	batch                int
	throttle             string
	rate                 int64 // of throttle, 0 for none
	hasThrottle          bool  // Only a --throttle that is given changes the rate of moves that are under way.
	slack                int
	// electionsEnd is when the run stops waiting for new leaders. It is zero while it waits for none.
	electionsEnd time.Time
}

func newClusterBalance(c *command.Connection) *cobra.Command {
	t := &balanceTask{c: c}
	cmd := &cobra.Command{
		Use: "balance", Short: "balance replicas and leaders, drain a broker, move a topic or change its replication factor",
		Args: cobra.NoArgs,
		Long: "Plan a distribution of replicas in which each topic, all replicas, bytes on disk and\n" +
			"leaders are spread evenly over brokers, and each partition over as many racks as possible.\n" +
			"No partition is put on fewer racks, and as little as possible is copied: a new broker gets\n" +
			"its share and nothing else moves.\n\n" +
			"Without --execute nothing changes. With it, a batch of partitions at a time is moved,\n" +
			"throttled, and the preferred replicas are elected leaders at the end. It first waits for moves\n" +
			"that are under way, so a second run continues an interrupted one. To remove a broker,\n" +
			"--drain it, wait for the command to end, and stop the broker. It gets no new replicas until\n" +
			"it is unregistered or --undrain is given (the setting gregor.broker.drain stores this).\n\n" +
			"For maintenance, --drain with --leaders moves only the leaders away, and --undrain with --leaders\n" +
			"gives them back. With --topic only that topic changes: --replicas sets its replication factor,\n" +
			"and --to its brokers. Without --topic, --replicas raises all topics that have fewer, and lowers none.\n" +
			"gregor cluster status shows the progress of moves, and --cancel cancels them.",
		Example: "  gregor cluster balance\n  gregor cluster balance --execute --throttle 20MB\n" +
			"  gregor cluster balance --drain 3 --execute\n  gregor cluster balance --drain 3 --leaders --execute\n" +
			"  gregor cluster balance --topic orders --replicas 3 --execute\n  gregor cluster balance --topic orders --to 4,5,6 --execute\n" +
			"  gregor cluster balance --replicas 3 --execute\n  gregor cluster balance --cancel --execute\n" +
			"  gregor cluster balance --json > plan.json && gregor kafka-reassign-partitions --bootstrap-server localhost:9092 --execute --reassignment-json-file plan.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := t.checkFlags(cmd); err != nil {
				return err
			}
			return t.run(cmd.Context())
		},
	}

	f := cmd.Flags()
	f.BoolVar(&t.execute, "execute", false, "carry the plan out")
	f.BoolVar(&t.leadersOnly, "leaders", false, "only change who leads: copy nothing")
	f.Int32SliceVar(&t.drain, "drain", nil, "move everything off these brokers, and nothing else; with --leaders only their leaders")
	f.Int32SliceVar(&t.undrain, "undrain", nil, "let these brokers take replicas and leaders again")
	f.StringVarP(&t.target.Topic, "topic", "t", "", "change only this topic")
	f.Int32SliceVarP(&t.target.Partitions, "partition", "p", nil, "with --topic, change only these partitions")
	f.IntVar(&t.target.Replicas, "replicas", 0, "the new replication factor of --topic, or else of all topics that have fewer")
	f.Int32SliceVar(&t.target.Brokers, "to", nil, "with --topic, the brokers that are to hold its replicas")
	f.BoolVar(&t.cancel, "cancel", false, "cancel the moves that are under way, with --topic only those of that topic")
	_ = cmd.RegisterFlagCompletionFunc("topic", c.CompleteTopics)
	f.IntVar(&t.batch, "batch", 20, "how many partitions are moved at a time")
	f.StringVar(&t.throttle, "throttle", "50MiB", "bytes per second that a broker may copy, 0 for no limit")
	f.IntVar(&t.slack, "slack", 10, "the percentage by which a disk may exceed the mean before partitions are exchanged")
	return cmd
}

func (t *balanceTask) checkFlags(cmd *cobra.Command) (err error) {
	if t.rate, err = parseThrottle(t.throttle); err != nil {
		return command.Usagef("--throttle: %w", err)
	}
	t.hasThrottle = cmd.Flags().Changed("throttle")
	if t.batch < 1 {
		return command.Usagef("--batch must be 1 or more")
	}
	if t.slack < 0 {
		return command.Usagef("--slack must not be negative")
	}
	for _, id := range t.undrain {
		if slices.Contains(t.drain, id) {
			return command.Usagef("broker %d is in both --drain and --undrain", id)
		}
	}

	if err := command.CheckNotEmpty(cmd, "topic"); err != nil {
		return err
	}
	for _, name := range []string{"partition", "to"} {
		if cmd.Flags().Changed(name) && t.target.Topic == "" {
			return command.Usagef("--%s needs --topic", name)
		}
	}
	if cmd.Flags().Changed("replicas") && t.target.Replicas < 1 {
		return command.Usagef("--replicas must be 1 or more")
	}
	n := len(t.target.Brokers)
	if len(slices.Compact(slices.Sorted(slices.Values(t.target.Brokers)))) < n {
		return command.Usagef("--to names a broker twice")
	}
	if n > 0 && t.target.Replicas > n {
		return command.Usagef("%d replicas need as many brokers, and --to names %d", t.target.Replicas, n)
	}
	return command.CheckExclusions(cmd, [][]string{
		{"topic", "drain", "undrain", "leaders"}, {"cancel", "drain", "undrain", "leaders", "replicas", "to"},
		{"replicas", "drain", "undrain", "leaders"},
	})
}

// say writes a line to standard error.
func (t *balanceTask) say(format string, args ...any) { fmt.Fprintf(t.c.Env.Err, format+"\n", args...) }

// parseThrottle reads a number of bytes per second.
func parseThrottle(text string) (int64, error) {
	n, ok := units.Size(strings.TrimPrefix(strings.Join(strings.Fields(text), " "), "+"))
	if !ok || n < 0 {
		return 0, fmt.Errorf("expected %s, not %.100q", units.SizeForms, text)
	}
	return n, nil
}

// balanceInput returns the cluster in the form that the planner takes.
func (v *clusterView) balanceInput(drain, undrain []int32) balance.Cluster {
	var c balance.Cluster
	for _, b := range v.Brokers {
		c.Brokers = append(c.Brokers, balance.Broker{
			ID: b.ID, Rack: b.Rack, Down: b.Fenced || v.unresponsive[b.ID] != nil,
			Leaving:     slices.Contains(drain, b.ID) || (v.draining[b.ID] && !slices.Contains(undrain, b.ID)),
			Maintenance: v.isSet(b.ID, maintenanceSetting) && !slices.Contains(undrain, b.ID),
		})
	}
	for _, p := range v.Partitions {
		m, busy := v.Moving[p.TopicPartition]
		replicas := p.Replicas
		if busy && v.waitsForLostBroker(m) {
			// The plan replaces that broker in the target, which replaces the move.
			replicas, busy = reassign.Target(m), false
		}
		// A partition without a leader cannot be moved.
		busy = busy || p.Leader < 0
		c.Partitions = append(c.Partitions, balance.Partition{
			Topic: p.Topic, Index: p.Partition, Replicas: replicas, Bytes: p.Bytes, Busy: busy, OutOfSync: outOfSync(p),
		})
	}
	return c
}

func (v *clusterView) isUnregistered(id int32) bool {
	_, known := v.broker(id)
	return !known
}

func (v *clusterView) waitsForLostBroker(m reassign.Ongoing) bool {
	return slices.ContainsFunc(reassign.Awaited(m), v.isUnregistered)
}

// movesThatCanEnd returns the moves under way that need neither a new target nor an election.
func (v *clusterView) movesThatCanEnd() map[client.TopicPartition]reassign.Ongoing {
	moves := maps.Clone(v.Moving)
	maps.DeleteFunc(moves, func(_ client.TopicPartition, m reassign.Ongoing) bool { return v.waitsForLostBroker(m) })
	for _, p := range v.Partitions {
		if p.Leader < 0 {
			delete(moves, p.TopicPartition)
		}
	}
	return moves
}

const (
	// electionPatience is longer than the default session of a broker, after which the controller has decided.
	electionPatience = time.Minute
	electionPoll     = 500 * time.Millisecond
)

// awaitsElection tells whether a partition has no leader, but a replica in service that the controller may elect. Just after a
// failure the controller first waits for that replica's next heartbeat.
func (v *clusterView) awaitsElection(p partitionView) bool {
	if p.Leader >= 0 && !v.isUnregistered(p.Leader) {
		return false
	}
	return len(v.inService(p, slices.Concat(p.ISR, p.Eligible))) > 0 || len(v.inService(p, p.Candidates)) > 1
}

// waitsForElections tells whether to view the cluster again before planning, because a partition without a leader is not moved.
func (t *balanceTask) waitsForElections(v *clusterView, now time.Time) bool {
	i := slices.IndexFunc(v.Partitions, func(p partitionView) bool { return t.concerns(p.TopicPartition) && v.awaitsElection(p) })
	if i < 0 {
		t.electionsEnd = time.Time{}
		return false
	}
	if t.electionsEnd.IsZero() {
		t.electionsEnd = now.Add(electionPatience)
		fmt.Fprintln(t.c.Env.Err, "waiting for a new leader of", command.EscapeControls(v.Partitions[i].String()))
	}
	return now.Before(t.electionsEnd)
}

func (v *clusterView) planMoves(drain, undrain []int32, o balance.Options) balance.Plan {
	return v.possibleMoves(balance.Compute(v.balanceInput(drain, undrain), o))
}

// possibleMoves leaves out the moves that keep an unregistered broker. The cluster would refuse them, and they are among the problems.
func (v *clusterView) possibleMoves(plan balance.Plan) balance.Plan {
	plan.Moves = slices.DeleteFunc(plan.Moves, func(m balance.Move) bool { return slices.ContainsFunc(m.To, v.isUnregistered) })
	return plan
}

// errPlanAgain means that the cluster has changed since it was viewed.
var errPlanAgain = errors.New("the cluster has changed")

// run uses a new client for each plan, so that no answer comes from a cache.
func (t *balanceTask) run(ctx context.Context) error {
	for {
		var result error
		err := t.c.WithClient(ctx, func(ctx context.Context, cl *kgo.Client, adm *kadm.Client) error {
			result = t.planAndExecute(ctx, cl, adm)
			return result
		})
		if status, ok := errors.AsType[command.ExitStatus](result); ok {
			return status
		}
		if !errors.Is(result, errPlanAgain) {
			return err
		}
	}
}

func (t *balanceTask) planAndExecute(ctx context.Context, cl *kgo.Client, adm *kadm.Client) error {
	v, err := t.viewAndCheck(ctx, cl, adm)
	if err != nil {
		return err
	}

	runner := &reassign.Runner{Client: cl, Rate: t.rate, Resize: t.target.Replicas > 0, Waiting: func(reason string) {
		t.say("waiting: %s", command.EscapeControls(reason))
	}}
	if t.cancel {
		return t.cancelMoves(ctx, v, runner)
	}
	if t.execute {
		if err := t.awaitEarlierWork(ctx, v, runner); err != nil {
			return err
		}
	}

	plan := t.plan(v)
	t.addElections(v, &plan)
	if err := t.print(v, &plan); err != nil {
		return err
	}
	if t.target.Topic != "" {
		t.warnOfTarget(ctx, adm, v, &plan)
		v.fetchThrottles(ctx, adm) // Only a run for one topic does not wait for the moves of others.
		runner.Rate = t.rateBesideOtherMoves(v, &plan)
	}
	t.warnOfMaintenance(v, &plan)

	switch {
	case !t.execute:
		return nil
	case t.target.Topic != "" && len(plan.Problems) > 0:
		return fmt.Errorf("%s cannot be placed as wanted, so no move was begun (see gregor cluster status)", t.target.Topic)
	}
	return t.carryOut(ctx, v, runner, &plan)
}

// viewAndCheck refuses what cannot succeed. Hidden topics do not matter to a run for one topic.
func (t *balanceTask) viewAndCheck(ctx context.Context, cl *kgo.Client, adm *kadm.Client) (*clusterView, error) {
	view := viewCluster
	if t.target.Topic != "" {
		view = viewVisible
	}
	v, err := view(ctx, cl, adm)
	if err != nil {
		return nil, err
	}

	if v.quorum.Leaderless {
		return nil, fmt.Errorf("%w; see gregor cluster status", admin.ErrNoController)
	}
	for _, id := range slices.Concat(t.drain, t.undrain) {
		if v.isUnregistered(id) {
			return nil, fmt.Errorf("broker %d is not registered", id)
		}
	}
	switch {
	case t.target.Replicas > len(v.Brokers):
		err = fmt.Errorf("%d replicas need as many brokers, and the cluster has %d", t.target.Replicas, len(v.Brokers))
	case t.target.Topic != "":
		err = t.checkTarget(v)
	case t.execute:
		err = t.checkUndrain(v)
	}
	return v, err
}

// awaitEarlierWork returns errPlanAgain after it has waited for elections, or for moves that were under way.
func (t *balanceTask) awaitEarlierWork(ctx context.Context, v *clusterView, runner *reassign.Runner) error {
	if t.waitsForElections(v, time.Now()) {
		if err := wait.Sleep(ctx, electionPoll); err != nil {
			return err
		}
		return errPlanAgain
	}

	underWay := t.ownMoves(v.movesThatCanEnd())
	if len(underWay) > 0 && t.leadersOnly && len(t.drain) > 0 {
		t.say("warning: if another gregor cluster balance is running, restart it, because its plan does not know of this maintenance")
	}
	maps.DeleteFunc(underWay, func(_ client.TopicPartition, m reassign.Ongoing) bool { return t.mayOvertake(v, m) })
	if len(underWay) == 0 {
		return nil
	}
	t.say("waiting for %d partitions that are being moved already", len(underWay))
	var err error
	if t.hasThrottle {
		t.say("the throttle of moves that an earlier run has begun is now: %s", throttleText(t.rate))
		err = runner.Adopt(ctx, underWay)
	} else {
		t.say("those moves keep their throttle unless you give --throttle; gregor cluster status shows their progress")
		err = runner.Await(ctx, underWay)
	}
	// A new plan for the topic would begin the very moves again that someone has just cancelled.
	if err != nil && (t.target.Topic != "" || !errors.Is(err, reassign.ErrNotMoved)) {
		return err
	}
	return errPlanAgain
}

// rateBesideOtherMoves returns the throttle for a plan. A broker has one rate for all its moves, so the default would replace
// the throttle that an operator has chosen for the move of another topic.
func (t *balanceTask) rateBesideOtherMoves(v *clusterView, plan *balance.Plan) int64 {
	copying := map[int32]bool{}
	for _, m := range plan.Moves {
		for _, id := range slices.Concat(m.From, m.To) {
			copying[id] = copying[id] || m.Copies() > 0
		}
	}
	affected := slices.DeleteFunc(v.moveStatuses(), func(m moveStatus) bool {
		sharesBroker := slices.ContainsFunc(slices.Concat(m.From, m.To), func(id int32) bool { return copying[id] })
		return m.Throttle == noThrottle || !sharesBroker || t.concerns(client.TopicPartition{Topic: m.Topic, Partition: m.Partition})
	})
	if len(affected) == 0 || t.rate == 0 {
		return t.rate
	}

	slowest := slices.MinFunc(affected, func(a, b moveStatus) int { return cmp.Compare(a.Throttle, b.Throttle) })
	if t.hasThrottle || slowest.Throttle == unknownThrottle {
		t.say("warning: --throttle also applies to the move of %s-%d, whose throttle was %s",
			slowest.Topic, slowest.Partition, throttleText(slowest.Throttle))
		return t.rate
	}
	t.say("this run shares the throttle of %s with the move of %s-%d; --throttle changes it for both",
		throttleText(slowest.Throttle), slowest.Topic, slowest.Partition)
	return slowest.Throttle
}

func (t *balanceTask) plan(v *clusterView) balance.Plan {
	options := balance.Options{RepairOnly: len(t.drain) > 0, LeadersOnly: t.leadersOnly, Slack: t.slack}
	switch {
	case t.target.Topic != "":
		plan := balance.ComputeTopic(v.balanceInput(nil, nil), t.target)
		if len(plan.Problems) > 0 {
			plan.Moves, plan.After, plan.Warnings = nil, plan.Before, nil
		}
		return plan
	case t.target.Replicas > 0:
		return balance.ComputeRaise(v.balanceInput(nil, nil), t.target.Replicas)
	case t.leadersOnly:
		input := v.balanceInput(nil, t.undrain)
		for i, b := range input.Brokers {
			input.Brokers[i].Maintenance = b.Maintenance || slices.Contains(t.drain, b.ID)
		}
		return v.possibleMoves(balance.Compute(input, options))
	}

	plan := v.planMoves(t.drain, t.undrain, options)
	t.dropFutileMoves(&plan)
	return plan
}

// carryOut changes the marks of brokers, and moves the partitions.
func (t *balanceTask) carryOut(ctx context.Context, v *clusterView, runner *reassign.Runner, plan *balance.Plan) error {
	adm := kadm.NewClient(runner.Client)
	if err := t.removeMarks(ctx, adm, v); err != nil {
		return err
	}

	emptied := false
	marked, err := t.setMarks(ctx, adm, v, plan)
	if err == nil {
		err = t.move(ctx, runner, plan, func(done int) {
			emptied = done == len(plan.Moves) && !t.leadersOnly
			t.say("%d of %d partitions moved", done, len(plan.Moves))
		})
	}
	if err != nil && ctx.Err() == nil && !emptied {
		marked = t.takeBackMarks(ctx, adm, marked)
	}
	t.tellMarks(v, marked)
	if err != nil {
		return err
	}

	if err := t.drainFailure(plan); err != nil {
		return err
	}
	if slices.ContainsFunc(plan.Problems, func(p balance.Problem) bool { return !p.Uncertain }) {
		return command.ExitStatus(1)
	}
	return nil
}

func (t *balanceTask) move(ctx context.Context, runner *reassign.Runner, plan *balance.Plan, progress func(int)) error {
	stuck := t.undrainable(plan)
	if len(stuck) > 0 && len(plan.Moves) == 0 {
		return nil
	}
	if err := runner.Execute(ctx, plan.Moves, t.batch, progress); err != nil {
		return err
	}

	// A broker may have a reason not to lead, so a refusal is no error.
	elected, err := runner.Elect(ctx, plan.Elections)
	if err != nil {
		return err
	}
	if len(plan.Elections) > 0 {
		t.say("%d of %d partitions got their first replica as leader", elected, len(plan.Elections))
	}

	freed := slices.DeleteFunc(slices.Clone(t.drain), func(id int32) bool { return slices.Contains(stuck, id) })
	if !t.leadersOnly || len(freed) == 0 {
		return nil
	}
	if err := awaitNoLeaders(ctx, runner.Client, freed); err != nil {
		return err
	}
	for _, id := range freed {
		t.say("broker %d leads no partition", id)
	}
	return nil
}

// addElections completes a plan with the partitions that a restart or an interrupted run has left with another leader.
func (t *balanceTask) addElections(v *clusterView, plan *balance.Plan) {
	refused := t.target.Topic != "" && len(plan.Problems) > 0
	futile := len(t.undrainable(plan)) > 0 && len(plan.Moves) == 0
	var all []balance.Leadership
	for _, p := range v.Partitions {
		all = append(all, balance.Leadership{
			Partition: balance.Partition{Topic: p.Topic, Index: p.Partition, Replicas: p.Replicas, OutOfSync: outOfSync(p)},
			Leader:    p.Leader, Keep: refused || futile || !t.concerns(p.TopicPartition),
		})
	}
	plan.AddElections(all)
}
