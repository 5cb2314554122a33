// SPDX-License-Identifier: Apache-2.0

package cluster

import (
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
type balanceTask struct {
	c                    *command.Connection
	execute, leadersOnly bool
	drain, undrain       []int32
	batch                int
	throttle             string
	rate                 int64 // of throttle, 0 for none
	slack                int
	// electionsEnd is when the run stops waiting for new leaders. It is zero while it waits for none.
	electionsEnd time.Time
}

func newClusterBalance(c *command.Connection) *cobra.Command {
	t := &balanceTask{c: c}
	cmd := &cobra.Command{
		Use: "balance", Short: "plan, and with --execute carry out, a better distribution of replicas and leaders", Args: cobra.NoArgs,
		Long: "Plan a distribution of replicas in which each topic, all replicas, bytes on disk and\n" +
			"leaders are spread evenly over brokers, and each partition over as many racks as possible.\n" +
			"No partition is put on fewer racks, and as little as possible is copied: a new broker gets\n" +
			"its share and nothing else moves.\n\n" +
			"Without --execute nothing changes. With it, a batch of partitions at a time is moved,\n" +
			"throttled, and the preferred replicas are elected leaders at the end. It first waits for moves\n" +
			"that are under way, so a second run continues an interrupted one. To remove a broker,\n" +
			"--drain it, wait for the command to end, and stop the broker. It gets no new replicas until\n" +
			"it is unregistered or --undrain is given (the setting gregor.broker.drain stores this).",
		Example: "  gregor cluster balance\n  gregor cluster balance --execute --throttle 20MB\n" +
			"  gregor cluster balance --drain 3 --execute\n" +
			"  gregor cluster balance --json > plan.json && gregor kafka-reassign-partitions --bootstrap-server localhost:9092 --execute --reassignment-json-file plan.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if t.rate, err = parseThrottle(t.throttle); err != nil {
				return command.Usagef("--throttle: %w", err)
			}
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
			if t.leadersOnly && len(t.drain) > 0 {
				return command.Usagef("--drain moves replicas, --leaders does not")
			}
			return t.run(cmd.Context())
		},
	}

	f := cmd.Flags()
	f.BoolVar(&t.execute, "execute", false, "carry the plan out")
	f.BoolVar(&t.leadersOnly, "leaders", false, "only change who leads: copy nothing")
	f.Int32SliceVar(&t.drain, "drain", nil, "move everything off these brokers, and nothing else")
	f.Int32SliceVar(&t.undrain, "undrain", nil, "let these brokers take replicas again")
	f.IntVar(&t.batch, "batch", 20, "how many partitions are moved at a time")
	f.StringVar(&t.throttle, "throttle", "50MiB", "bytes per second that a broker may copy, 0 for no limit")
	f.IntVar(&t.slack, "slack", 10, "how many percent more than the mean a disk may hold before partitions are exchanged")
	return cmd
}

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
			Leaving: slices.Contains(drain, b.ID) || (v.draining[b.ID] && !slices.Contains(undrain, b.ID)),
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
			Topic: p.Topic, Index: p.Partition, Replicas: replicas, Bytes: p.Bytes, Busy: busy,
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
	mayLead := func(id int32) bool {
		b, registered := v.broker(id)
		return registered && !b.Fenced && !slices.Contains(p.Offline, id)
	}
	hasLeader := p.Leader >= 0 && !v.isUnregistered(p.Leader)
	return !hasLeader && slices.ContainsFunc(slices.Concat(p.ISR, p.Eligible), mayLead)
}

// waitsForElections tells whether to view the cluster again before planning, because a partition without a leader is not moved.
func (t *balanceTask) waitsForElections(v *clusterView, now time.Time) bool {
	i := slices.IndexFunc(v.Partitions, v.awaitsElection)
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

// planMoves leaves out the moves that keep an unregistered broker. The cluster would refuse them, and they are among the problems.
func (v *clusterView) planMoves(drain, undrain []int32, o balance.Options) balance.Plan {
	plan := balance.Compute(v.balanceInput(drain, undrain), o)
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
	v, err := viewCluster(ctx, cl, adm)
	if err != nil {
		return err
	}
	if v.quorum.Leaderless {
		return fmt.Errorf("%w; see gregor cluster status", admin.ErrNoController)
	}
	for _, id := range slices.Concat(t.drain, t.undrain) {
		if v.isUnregistered(id) {
			return fmt.Errorf("broker %d is not registered", id)
		}
	}

	runner := &reassign.Runner{Client: cl, Rate: t.rate, Waiting: func(reason string) {
		fmt.Fprintln(t.c.Env.Err, "waiting:", command.EscapeControls(reason))
	}}
	if t.execute && t.waitsForElections(v, time.Now()) {
		if err := wait.Sleep(ctx, electionPoll); err != nil {
			return err
		}
		return errPlanAgain
	}
	if underWay := v.movesThatCanEnd(); t.execute && len(underWay) > 0 {
		fmt.Fprintf(t.c.Env.Err, "waiting for %d partitions that are being moved already\n", len(underWay))
		if err := runner.Adopt(ctx, underWay); err != nil && !errors.Is(err, reassign.ErrNotMoved) {
			return err
		}
		return errPlanAgain
	}

	plan := v.planMoves(t.drain, t.undrain, balance.Options{RepairOnly: len(t.drain) > 0, LeadersOnly: t.leadersOnly, Slack: t.slack})
	if err := t.print(v, &plan); err != nil || !t.execute {
		return err
	}

	if err := t.setDrainSetting(ctx, adm, v.responding()); err != nil {
		return err
	}
	progress := func(done int) { fmt.Fprintf(t.c.Env.Err, "%d of %d partitions moved\n", done, len(plan.Moves)) }
	if err := runner.Execute(ctx, plan.Moves, t.batch, progress); err != nil {
		return err
	}
	// An interrupted run has not elected its leaders. A broker may have a reason not to lead, so a refusal is no error.
	if _, err := runner.ElectPreferred(ctx, v.notLedByFirstReplica()); err != nil {
		return err
	}
	if slices.ContainsFunc(plan.Problems, func(p balance.Problem) bool { return !p.Uncertain }) {
		return command.ExitStatus(1)
	}
	return nil
}

func (v *clusterView) notLedByFirstReplica() (partitions []client.TopicPartition) {
	for _, p := range v.Partitions {
		if len(p.Replicas) > 0 && p.Leader != p.Replicas[0] && slices.Contains(p.ISR, p.Replicas[0]) {
			partitions = append(partitions, p.TopicPartition)
		}
	}
	return partitions
}

// drainSetting marks a broker that is being drained, so that it gets no new replicas.
const drainSetting = "gregor.broker.drain"

// setDrainSetting sets or deletes drainSetting on the brokers that are drained or undrained. Apache
// Kafka does not have it; draining works there too. Only a broker that is up can take a setting.
func (t *balanceTask) setDrainSetting(ctx context.Context, adm *kadm.Client, up []int32) error {
	for _, id := range slices.Concat(t.drain, t.undrain) {
		drained := slices.Contains(t.drain, id)
		if !slices.Contains(up, id) {
			if !drained {
				return fmt.Errorf("broker %d is down; start it before --undrain", id)
			}
			fmt.Fprintf(t.c.Env.Err, "broker %d is down: until it is unregistered, it may still get new partitions\n", id)
			continue
		}

		op := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: drainSetting}
		if drained {
			op = kadm.AlterConfig{Op: kadm.SetConfig, Name: drainSetting, Value: kadm.StringPtr("true")}
		}
		resp, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{op}, id)
		if err != nil {
			return err
		}
		for _, r := range resp {
			if r.Err != nil {
				fmt.Fprintf(t.c.Env.Err, "broker %d does not accept gregor.broker.drain (%s): it may still get new partitions\n", id, r.Err)
			}
		}
	}
	return nil
}

// print shows the plan: a table, or with --json a document whose partitions
// kafka-reassign-partitions can read.
func (t *balanceTask) print(v *clusterView, plan *balance.Plan) error {
	if t.c.JSON {
		type row struct {
			Topic     string  `json:"topic"`
			Partition int32   `json:"partition"`
			Replicas  []int32 `json:"replicas"`
			From      []int32 `json:"from"`
			Bytes     int64   `json:"bytes"`
		}
		doc := struct {
			Version    int           `json:"version"`
			Partitions []row         `json:"partitions"`
			Before     []brokerLoad  `json:"before"`
			After      []brokerLoad  `json:"after"`
			Problems   []planProblem `json:"problems"`
		}{1, []row{}, nil, nil, []planProblem{}}
		for i := range plan.Before {
			doc.Before = append(doc.Before, brokerLoad(plan.Before[i]))
			doc.After = append(doc.After, brokerLoad(plan.After[i]))
		}
		for _, m := range plan.Moves {
			doc.Partitions = append(doc.Partitions, row{Topic: m.Topic, Partition: m.Index, Replicas: m.To, From: m.From, Bytes: m.Bytes})
		}
		for _, p := range plan.Problems {
			doc.Problems = append(doc.Problems, planProblem{p.Topic, p.Index, p.Text})
		}
		return command.PrintJSON(t.c.Env.Out, doc)
	}

	var rows [][]any
	for i, b := range plan.Before {
		a := plan.After[i]
		rack := ""
		if x, ok := v.broker(b.Broker); ok {
			rack = x.Rack
		}
		rows = append(rows, []any{
			b.Broker, rack, beforeAfterText(b.Replicas, a.Replicas),
			beforeAfterText(b.Leaders, a.Leaders), beforeAfterText(command.SizeText(b.Bytes), command.SizeText(a.Bytes)),
		})
	}
	if err := t.c.PrintTable(nil, []string{"broker", "rack", "replicas", "first", "on disk"}, rows); err != nil {
		return err
	}

	out := t.c.Env.Out
	for i, p := range plan.Problems {
		if i == maxListed {
			fmt.Fprintf(out, "... and %d more problems\n", len(plan.Problems)-i)
			break
		}
		fmt.Fprintf(out, "%s-%d: %s\n", p.Topic, p.Index, p.Text)
	}

	underWay := len(v.movesThatCanEnd())
	if underWay > 0 {
		fmt.Fprintf(out, "%d partitions are being moved already; --execute waits for them, and then plans again\n", underWay)
	}
	if len(plan.Moves) == 0 && (len(plan.Problems) > 0 || underWay > 0) {
		fmt.Fprintln(out, "\nnothing can be moved now")
		return nil
	}
	if len(plan.Moves) == 0 {
		fmt.Fprintln(out, "\nnothing to do")
		return nil
	}

	copies, bytes := plan.Copies()
	fmt.Fprintf(out, "\n%d partitions change, %d replicas are copied (%s)\n", len(plan.Moves), copies, command.SizeText(bytes))
	for i, m := range plan.Moves {
		if i == maxListed {
			fmt.Fprintf(out, "  ... and %d more (--json shows all)\n", len(plan.Moves)-i)
			break
		}
		fmt.Fprintf(out, "  %s-%d: %s -> %s\n", m.Topic, m.Index, command.JoinIDs(m.From), command.JoinIDs(m.To))
	}
	if !t.execute {
		fmt.Fprintln(out, "\nthis is a plan; --execute carries it out")
	}
	return nil
}

type brokerLoad struct {
	Broker   int32 `json:"broker"`
	Replicas int   `json:"replicas"`
	Leaders  int   `json:"leaders"`
	Bytes    int64 `json:"bytes"`
}

type planProblem struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Text      string `json:"text"`
}

// beforeAfterText formats a figure before and after the plan.
func beforeAfterText(before, after any) string {
	if before == after {
		return fmt.Sprint(before)
	}
	return fmt.Sprintf("%v -> %v", before, after)
}
