// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/config"
	"gregor/internal/diagnose"
)

// StatusReport is `gregor cluster status --json`.
type StatusReport struct {
	Cluster    string               `json:"cluster"`
	Controller int32                `json:"controller"`
	Voters     []int32              `json:"voters"`
	LateVoters []int32              `json:"late_voters"`
	Brokers    []brokerStatus       `json:"brokers"`
	Partitions statusCounts         `json:"partitions"`
	Unhealthy  []unhealthyPartition `json:"unwell"`
	Moves      []moveStatus         `json:"moves"`
	Damage     []damageStatus       `json:"damage"`
	// Stops says for each node what would happen if it stopped now.
	Stops []diagnose.Stop `json:"stops"`
	// Problems explains the states of brokers, one sentence for each problem.
	Problems []string `json:"trouble"`
	// Causes combine the problems with their symptoms, as the console does.
	Causes []diagnose.Cause `json:"causes"`
	// Unknown has the questions that could not be answered.
	Unknown []diagnose.Unknown `json:"unknown,omitempty"`
	// Features are those that can be upgraded.
	Features []featureStatus `json:"features"`
	// HiddenTopics are left out of all the above, because the user may not describe them.
	HiddenTopics command.HiddenTopics `json:"hidden_topics,omitempty"`

	// visibleOnly lets the cluster be healthy although topics are hidden.
	visibleOnly bool
	// setupWarnings are printed after Problems. They are not among them, because programs may wait until that list is empty.
	setupWarnings []string
}

type brokerStatus struct {
	ID        int32  `json:"id"`
	Address   string `json:"address"`
	Rack      string `json:"rack"`
	State     string `json:"state"` // up, down, silent, draining, maintenance
	Roles     string `json:"roles"`
	Leaders   int    `json:"leaders"`
	Replicas  int    `json:"replicas"`
	OutOfSync int    `json:"behind"` // replicas that are not in sync
	Bytes     int64  `json:"bytes"`
}

type statusCounts struct {
	All               int `json:"all"`
	Leaderless        int `json:"leaderless"`
	UnderReplicated   int `json:"under_replicated"`
	BelowMinInSync    int `json:"below_min_insync"`
	Moving            int `json:"moving"`
	NotLedByPreferred int `json:"not_led_by_preferred"`
}

// unhealthyPartition is a partition without a leader or with replicas that are not in sync.
type unhealthyPartition struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Leader    int32    `json:"leader"`
	Replicas  []int32  `json:"replicas"`
	InSync    []int32  `json:"in_sync"`
	State     string   `json:"state"`
	Reasons   []string `json:"why"`
}

// maxListed is how many partitions a table lists; --json lists all.
const maxListed = 20

func newClusterStatus(c *command.Connection) *cobra.Command {
	check, visibleOnly := false, false
	cmd := &cobra.Command{
		Use: "status", Short: "show brokers, leaders, and under-replicated partitions with the reason", Args: cobra.NoArgs,
		Long: "Show the brokers of a cluster with their leaders, replicas and disk use; the\n" +
			"controllers; the progress of moves; and every partition without a leader or with\n" +
			"replicas that are not in sync, with the reason. It also counts the partitions that would go\n" +
			"offline or refuse writes if a node stopped. Of those, only the ones whose replicas are down or\n" +
			"behind fail --check.\n\n" +
			"With --check the exit status is 1 unless every broker and voter is up, every partition\n" +
			"has a leader and all its replicas in sync, and the nodes and their disks have none of\n" +
			"the problems that gregor doctor names. Faults that an update may be meant to repair do not count:\n" +
			"a failing store, or little free memory, files or space. Nor do faults of connectors and applications.\n" +
			"It is also 1 if topics are hidden from the user, unless --visible-only is given, and always\n" +
			"while the controllers have no majority. Do not use --visible-only to decide whether a\n" +
			"broker may be stopped.",
		Example: "  gregor cluster status\n  gregor cluster status -b broker1:9092 --check",
		RunE: func(cmd *cobra.Command, _ []string) error {
			r, err := fetchStatus(cmd.Context(), c)
			if err != nil {
				return err
			}
			r.noteHidden(visibleOnly)
			if c.JSON {
				err = command.PrintJSON(c.Env.Out, r)
			} else {
				err = r.print(c)
			}
			if err == nil && (r.noMajority() != nil || (check && !r.Healthy())) {
				return command.ExitStatus(1)
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&check, "check", false, "exit with status 1 unless the cluster is healthy")
	cmd.Flags().BoolVar(&visibleOnly, "visible-only", false, "with --check, judge only the topics that the user may describe")
	return cmd
}

// noteHidden says what is left out, and decides whether that fails the check.
func (r *StatusReport) noteHidden(visibleOnly bool) {
	r.visibleOnly = visibleOnly
	if r.HiddenTopics > 0 && !visibleOnly {
		r.Problems = slices.Insert(r.Problems, 0,
			"the state of some partitions is unknown: "+r.HiddenTopics.String()+"; --visible-only checks only the other topics")
	}
}

// fetchStatus reads the tables and the facts for the verdict at the same time, because both wait for a broker that hangs.
// It reads the tables again from a better broker if they may be outdated.
func fetchStatus(ctx context.Context, c *command.Connection) (r StatusReport, err error) {
	var snapshot *observe.Snapshot
	better := ""
	err = c.WithClient(ctx, func(ctx context.Context, cl *kgo.Client, adm *kadm.Client) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		observed := make(chan *observe.Snapshot, 1)
		go func() { observed <- observeCluster(ctx, cl) }()
		v, err := viewVisible(ctx, cl, adm)
		if err != nil {
			cancel()
			return explainTimeout(err, (<-observed).Verdict())
		}

		snapshot = <-observed
		if mayBeOutdated(snapshot.Facts.Brokers) {
			better = bestInformed(snapshot.Facts.Brokers)
		}
		if better == "" {
			v.snapshot = snapshot
			r = v.completeStatus(ctx, cl, adm)
		}
		return nil
	})
	if better == "" {
		return r, err
	}

	other := c.Quiet()
	other.Brokers = better
	err = other.WithClient(ctx, func(ctx context.Context, cl *kgo.Client, adm *kadm.Client) error {
		v, err := viewVisible(ctx, cl, adm)
		if err == nil {
			v.snapshot = snapshot
			r = v.completeStatus(ctx, cl, adm)
		}
		return err
	})
	return r, err
}

func (v *clusterView) completeStatus(ctx context.Context, cl *kgo.Client, adm *kadm.Client) StatusReport {
	v.fetchFeatures(ctx, cl)
	v.fetchThrottles(ctx, adm)
	v.findStalledReplicas(ctx, cl)
	var topics []string
	for _, p := range v.Partitions {
		if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
			topics = append(topics, p.Topic)
		}
	}

	r := v.report(readTopicSettings(ctx, adm, slices.Compact(topics)...))
	r.Problems = append(r.Problems, v.brokerProblems(ctx, cl)...)
	r.Problems = append(r.Problems, coordinatorMessages(v.snapshot.Inspections)...)
	r.setVerdict(v.snapshot.Verdict())
	r.Stops = v.snapshot.Stops(ctx, cl, v.snapshot.Nodes()...)
	return r
}

func (v *clusterView) report(settings map[string]topicSettings) StatusReport {
	r := StatusReport{
		Cluster: v.ID, Controller: v.Controller, Voters: v.Voters,
		LateVoters: append([]int32{}, v.LateVoters...), Brokers: []brokerStatus{},
		Unhealthy: []unhealthyPartition{}, Damage: damageReport(v.damage), Problems: []string{},
		Features: append([]featureStatus{}, v.Features...), HiddenTopics: v.hidden, Moves: v.moveStatuses(),
	}

	for _, b := range v.Brokers {
		s := brokerStatus{ID: b.ID, Address: b.Address, Rack: b.Rack, State: "up"}
		switch {
		case b.Fenced:
			s.State = "down"
		case v.unresponsive[b.ID] != nil:
			s.State = "silent"
		case v.draining[b.ID]:
			s.State = "draining"
		case v.isSet(b.ID, maintenanceSetting):
			s.State = "maintenance"
		}
		if b.ID == v.Controller {
			s.Roles = "controller"
		} else if slices.Contains(v.Voters, b.ID) {
			s.Roles = "voter"
		}
		for _, l := range v.logs {
			s.Bytes += l[b.ID].bytes
		}
		r.Brokers = append(r.Brokers, s)
	}

	of := func(id int32) *brokerStatus {
		i := slices.IndexFunc(r.Brokers, func(b brokerStatus) bool { return b.ID == id })
		if i < 0 {
			return &brokerStatus{} // a broker that is not registered
		}
		return &r.Brokers[i]
	}
	for _, p := range v.Partitions {
		r.Partitions.All++
		if p.Leader >= 0 {
			of(p.Leader).Leaders++
		}
		for _, b := range p.Replicas {
			of(b).Replicas++
		}
		for _, b := range outOfSync(p) {
			of(b).OutOfSync++
		}
		_, moving := v.Moving[p.TopicPartition]
		if moving {
			r.Partitions.Moving++
		}
		if p.Leader >= 0 && len(p.Replicas) > 0 && p.Leader != p.Replicas[0] {
			r.Partitions.NotLedByPreferred++
		}
		if u, bad := v.checkPartition(p, settings[p.Topic]); bad {
			switch u.State {
			case noLeader:
				r.Partitions.Leaderless++
			case belowMin:
				r.Partitions.BelowMinInSync++
			}
			if len(p.ISR) < v.factor(p) {
				r.Partitions.UnderReplicated++
			}
			r.Unhealthy = append(r.Unhealthy, u)
		}
	}

	// The most severe state comes first.
	slices.SortStableFunc(r.Unhealthy, func(a, b unhealthyPartition) int {
		return slices.Index(states, a.State) - slices.Index(states, b.State)
	})
	return r
}

// The states of an unhealthy partition, the most severe first.
var states = []string{noLeader, belowMin, under}

const (
	noLeader = "no leader"
	belowMin = "below min.insync.replicas"
	under    = "under-replicated"
)

// checkPartition returns the state of a partition, and false if it is healthy. Replicas that are being
// added by a reassignment need not be in sync.
func (v *clusterView) checkPartition(p partitionView, settings topicSettings) (unhealthyPartition, bool) {
	u := unhealthyPartition{
		Topic: p.Topic, Partition: p.Partition, Leader: p.Leader, Replicas: p.Replicas, InSync: p.ISR, Reasons: []string{},
	}
	least := min(settings.minInSync(), v.factor(p))
	switch {
	case p.Leader < 0:
		u.State = noLeader
	case len(p.ISR) < least:
		u.State = belowMin
	case len(p.ISR) < v.factor(p):
		u.State = under
	default:
		return u, false
	}
	for _, r := range outOfSync(p) {
		u.Reasons = append(u.Reasons, v.outOfSyncReason(p, r))
	}
	if p.Leader < 0 {
		u.Reasons = append(u.Reasons, v.noLeaderReason(p, settings))
	}
	if v.endUnknown(p) {
		u.Reasons = append(u.Reasons, "consumers and trims that ask for its end wait until another replica is in sync")
	}
	return u, true
}

// endUnknown tells whether the leader has reported that it refuses to tell where the partition ends.
func (v *clusterView) endUnknown(p partitionView) bool {
	if v.snapshot == nil {
		return false
	}
	t := v.snapshot.Topic(p.Topic)
	return t != nil && int(p.Partition) < len(t.Partitions) && t.Partitions[p.Partition].EndUnknown
}

// noLeaderReason returns which broker must return so that the partition gets a leader.
func (v *clusterView) noLeaderReason(p partitionView, settings topicSettings) string {
	list := p.leadAlone()
	if len(list) == 0 && len(p.Candidates) < 2 {
		if i := slices.IndexFunc(p.Replicas, v.awaitsDirectory); i >= 0 { // An election would give up the records on that disk.
			return fmt.Sprintf("no replica is known to have every record, and broker %d waits for a log directory: "+
				"first mount its disk, or accept its loss", p.Replicas[i])
		}
		return "no replica is known to have every record: see kafka-leader-election --election-type unclean" +
			" (start all replicas first: it elects the best one that runs, and the others then drop what that one lacks)"
	}
	if len(p.Candidates) > 0 {
		return v.candidatesReason(p)
	}

	// A broker that is down may have crashed. Its disk then has every record only if each acknowledgement has waited for that disk.
	one, several, note := "has every record", "have every record", ""
	everAllButOne := config.IsAllButOne(cmp.Or(settings[config.FormerFlushReplicas], settings[config.TopicFlushReplicas]))
	if settings == nil || everAllButOne || config.IsFalse(settings["gregor.durable"]) {
		one, several = "was in sync", "were in sync"
	}
	if everAllButOne {
		note = " (with gregor.flush.replicas=all-but-one, a replica that has crashed does not lead alone)"
	}
	if len(list) == 1 {
		return fmt.Sprintf("broker %d, which %s, must come back%s", list[0], one, note)
	}
	return fmt.Sprintf("one of brokers %s, which %s, must come back%s", command.JoinIDs(list), several, note)
}

// noMajority returns that cause, or nil.
func (r *StatusReport) noMajority() *diagnose.Cause {
	if len(r.Causes) > 0 && r.Causes[0].Kind == diagnose.NoMajority { // the most urgent kind
		return &r.Causes[0]
	}
	return nil
}

// Healthy is the verdict of the judge. The tables are read at another moment than its facts, so a fault that they show
// counts too, and the exit status never contradicts the output.
func (r *StatusReport) Healthy() bool {
	mustWait := slices.ContainsFunc(r.Stops, diagnose.Stop.MustWait)
	return diagnose.Verdict{Causes: r.Causes, Unknown: r.Unknown}.Healthy() && r.tablesShowNoFault() && !mustWait
}

func (r *StatusReport) tablesShowNoFault() bool {
	if r.HiddenTopics > 0 && !r.visibleOnly {
		return false
	}
	for _, b := range r.Brokers {
		if b.State == "down" || b.State == "silent" {
			return false
		}
	}
	return len(r.Unhealthy)+len(r.LateVoters) == 0 && !slices.ContainsFunc(r.Damage, func(s damageStatus) bool { return s.needsRepair() })
}

func (r *StatusReport) print(c *command.Connection) error {
	fmt.Fprintf(c.Env.Out, "cluster %s\n", r.Cluster)
	if cause := r.noMajority(); cause != nil {
		fmt.Fprintf(c.Env.Out, "%s. %s\nLeaders and in-sync replicas are the last known ones.\n", cause.Title, cause.Detail)
	} else if len(r.Voters) > 0 {
		late := ""
		if len(r.LateVoters) > 0 {
			late = "; lagging behind the metadata log: " + command.JoinIDs(r.LateVoters)
		}
		fmt.Fprintf(c.Env.Out, "controller %d, of voters %s%s\n", r.Controller, command.JoinIDs(r.Voters), late)
	} else if r.Controller < 0 {
		fmt.Fprintln(c.Env.Out, "the active controller is unknown")
	} else {
		fmt.Fprintf(c.Env.Out, "controller %d\n", r.Controller)
	}

	fmt.Fprintln(c.Env.Out)
	var rows [][]any
	for _, b := range r.Brokers {
		rows = append(rows, []any{b.ID, b.Address, b.Rack, b.State, b.Roles, b.Leaders, b.Replicas, b.OutOfSync, bytesize.Text(b.Bytes)})
	}
	header := []string{"id", "address", "rack", "state", "role", "leaders", "replicas", "behind", "on disk"}
	if err := c.PrintTable(nil, header, rows); err != nil {
		return err
	}

	r.printStops(c.Env.Out)

	summary := r.Partitions.text()
	if r.noMajority() != nil || slices.ContainsFunc(r.Brokers, func(b brokerStatus) bool { return b.State == "silent" }) {
		summary = "last known state: " + summary
	}
	if r.HiddenTopics > 0 {
		summary = "of the visible topics: " + summary
	}
	fmt.Fprintf(c.Env.Out, "\n%s\n", summary)

	for _, line := range slices.Concat(r.Problems, r.setupWarnings) {
		fmt.Fprintln(c.Env.Out, line)
	}
	for i, s := range r.Damage {
		if i == maxListed {
			fmt.Fprintf(c.Env.Out, "... and %d more partitions with damage (--json shows all)\n", len(r.Damage)-maxListed)
			break
		}
		for _, line := range s.messages() {
			fmt.Fprintln(c.Env.Out, line)
		}
	}
	for _, f := range r.Features {
		fmt.Fprintf(c.Env.Out, "%s\n", f.text())
	}

	if err := printMoves(c, r.Moves); err != nil || len(r.Unhealthy) == 0 {
		return err
	}
	fmt.Fprintln(c.Env.Out)
	return printUnhealthy(c, r.Unhealthy)
}

// printStops has a line for each node whose stop would do harm. Without a majority the partitions' state is not known well enough.
func (r *StatusReport) printStops(out io.Writer) {
	if len(r.Stops) == 0 || r.noMajority() != nil {
		return
	}

	fmt.Fprintln(out)
	if r.HiddenTopics > 0 {
		fmt.Fprintln(out, "Only the visible topics count in the following.")
	}
	harmful := slices.DeleteFunc(slices.Clone(r.Stops), diagnose.Stop.IsHarmless)
	if len(harmful) == 0 {
		fmt.Fprintln(out, "If any one node stopped, no partition would go offline or refuse writes.")
	}
	for _, stop := range harmful {
		fmt.Fprintln(out, stop)
	}
}

func (n statusCounts) text() string {
	parts := []string{fmt.Sprintf("%d partitions", n.All)}
	for _, x := range []struct {
		n    int
		what string
	}{
		{n.Leaderless, "without a leader"}, {n.BelowMinInSync, "below min.insync.replicas"}, {n.UnderReplicated, "under-replicated"},
		{n.Moving, "being moved"}, {n.NotLedByPreferred, "not led by the first replica"},
	} {
		if x.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", x.n, x.what))
		}
	}
	if n.Leaderless+n.BelowMinInSync+n.UnderReplicated == 0 {
		parts = append(parts, "every replica is in sync")
	}
	return strings.Join(parts, ", ")
}

func printUnhealthy(c *command.Connection, list []unhealthyPartition) error {
	var rows [][]any
	for i, u := range list {
		if i == maxListed {
			break
		}
		leader := "none"
		if u.Leader >= 0 {
			leader = fmt.Sprint(u.Leader)
		}
		rows = append(rows, []any{
			client.TopicPartition{Topic: u.Topic, Partition: u.Partition}.String(), u.State, leader,
			command.JoinIDs(u.Replicas), command.JoinIDs(u.InSync), strings.Join(u.Reasons, "; "),
		})
	}
	if err := c.PrintTable(nil, []string{"partition", "state", "leader", "replicas", "in sync", "why"}, rows); err != nil {
		return err
	}
	if len(list) > maxListed {
		_, err := io.WriteString(c.Env.Out, fmt.Sprintf("... and %d more (--json shows all)\n", len(list)-maxListed))
		return err
	}
	return nil
}
