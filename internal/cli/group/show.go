// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/cli/txn"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/diagnose/rebalance"
)

func groupShow(c *command.Connection) *cobra.Command {
	var tolerance, watch time.Duration
	cmd := &cobra.Command{
		Use: "show GROUP", Aliases: []string{"lag"}, Short: "show a group's lag, why it lags, and its last rebalances",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteGroups,
		Long: "Show the lag of a group in records and in time, and a verdict for each partition: ok, slow, stuck,\n" +
			"throttled (a quota holds the member back), rebalancing, transaction (an open one holds the group),\n" +
			"unassigned, uncommitted (the group has no offset there),\n" +
			"overtaken (unread records were deleted), beyond_end (the log has not reached the committed offset),\n" +
			"unsubscribed (the members have left the topic), unknown, or behind (slow or stuck: --watch tells which).",
		Example: "  gregor group show billing\n  gregor group show workers --watch 30s",
		RunE: func(cmd *cobra.Command, args []string) error {
			if tolerance <= 0 || watch < 0 {
				return command.Usagef("--tolerance and --watch must be positive")
			}
			report, err := reportGroup(cmd.Context(), c, args[0], tolerance, watch)
			if err != nil {
				return err
			}
			return report.print(c)
		},
	}
	cmd.Flags().DurationVar(&tolerance, "tolerance", 30*time.Second, "how long records may wait, and the group may take between two commits")
	cmd.Flags().DurationVar(&watch, "watch", 0, "observe the group for so long, and show how fast it consumes")
	return cmd
}

// groupReport is the output of gregor group show.
type groupReport struct {
	Group      string             `json:"group"`
	Type       string             `json:"type"`
	State      string             `json:"state"`
	Members    int                `json:"members"`
	Idle       []string           `json:"idle_members,omitempty"` // those without a partition
	Lag        int64              `json:"lag"`
	LagSeconds int64              `json:"lag_seconds"` // the largest that is known
	Verdict    diagnosis.Verdict  `json:"verdict"`     // the worst
	Reason     string             `json:"reason,omitempty"`
	Rates      *admin.Rates       `json:"records_per_second,omitempty"`
	Partitions []partitionReport  `json:"partitions"`
	Rebalances []rebalance.Report `json:"rebalances"`
	lagNotes
	// KeyWaitsUnknown is the reason why partitions of an ordered group may lack their KeyWait.
	KeyWaitsUnknown string `json:"key_waits_unknown,omitempty"`
	// QuotasUnknown is set if the group lags, and a quota may be the reason although no verdict says so.
	QuotasUnknown bool `json:"quotas_unknown,omitempty"`

	idleNote, keyNote string
}

type partitionReport struct {
	Topic      string            `json:"topic"`
	Partition  int32             `json:"partition"`
	Committed  int64             `json:"committed"`
	End        int64             `json:"end"`
	Lag        int64             `json:"lag"`
	Member     string            `json:"member,omitempty"` // the first one
	Host       string            `json:"host,omitempty"`
	Members    int               `json:"members"`
	LagSeconds int64             `json:"lag_seconds"` // -1: not known
	Verdict    diagnosis.Verdict `json:"verdict"`
	Reason     string            `json:"reason,omitempty"`
	KeyWait    *activity.KeyWait `json:"key_wait,omitempty"`
}

func reportGroup(ctx context.Context, c *command.Connection, id string, tolerance, watch time.Duration) (*groupReport, error) {
	var o *admin.Observation
	observe := func(ctx context.Context, cl *kgo.Client) (err error) {
		o, err = admin.ObserveGroup(ctx, cl, id)
		return err
	}
	if err := c.WithRequests(ctx, observe); err != nil {
		return nil, err
	}

	r := &groupReport{
		Group: id, LagSeconds: diagnosis.Unknown, Verdict: diagnosis.OK,
		Partitions: []partitionReport{}, Rebalances: []rebalance.Report{},
	}
	if watch > 0 {
		earlier := o
		if err := wait.Sleep(ctx, watch); err != nil {
			return nil, err
		}
		if err := c.WithRequests(ctx, observe); err != nil {
			return nil, err
		}
		r.Rates = o.Compare(earlier, tolerance)
	}

	r.Type = o.Type
	r.State = o.State
	r.Members = len(o.Members)
	for _, m := range o.IdleMembers() {
		r.Idle = append(r.Idle, m.ID)
	}
	r.idleNote = o.IdleMembersNote()
	r.Lag = o.Lag()
	r.lagNotes = notesOf(o.Group)
	r.Rebalances = append(r.Rebalances, o.Activity.Rebalances...)

	for _, p := range o.Partitions {
		r.Partitions = append(r.Partitions, reportPartition(p, o.Facts[p.TopicPartition], tolerance))
	}
	nameTransactions(ctx, c, r.Partitions)
	for _, p := range r.Partitions {
		r.LagSeconds = max(r.LagSeconds, p.LagSeconds)
		if p.Verdict.WorseThan(r.Verdict) {
			r.Verdict = p.Verdict
			r.Reason = fmt.Sprintf("%s-%d: %s", p.Topic, p.Partition, p.Reason)
		}
	}
	r.QuotasUnknown = o.QuotasUnknown && slices.Contains([]diagnosis.Verdict{diagnosis.Behind, diagnosis.Slow, diagnosis.Stuck}, r.Verdict)

	if r.Type == admin.ShareGroup && r.Lag > 0 {
		return r, c.WithRequests(ctx, r.addKeyWaits)
	}
	return r, nil
}

func reportPartition(p admin.PartitionLag, f diagnosis.Facts, tolerance time.Duration) partitionReport {
	r := partitionReport{
		Topic: p.Topic, Partition: p.Partition, Committed: p.Committed, End: p.End,
		Lag: p.Lag, Members: len(p.Owners), LagSeconds: diagnosis.Unknown,
	}
	if len(p.Owners) > 0 {
		r.Member, r.Host = p.Owners[0].ID, p.Owners[0].Host
	}
	r.Verdict, r.Reason = diagnosis.Judge(f, tolerance)
	if f.Age != diagnosis.Unknown {
		r.LagSeconds = int64(f.Age.Seconds())
		if r.Verdict == diagnosis.Behind {
			r.Reason += fmt.Sprintf("; --watch %s tells whether the group is slow or stuck", tolerance)
		}
	}
	return r
}

// nameTransactions adds the transactions that hold the group to the reasons, if they may be described.
func nameTransactions(ctx context.Context, c *command.Connection, partitions []partitionReport) {
	var names []string
	held := map[string]*partitionReport{}
	for i, p := range partitions {
		if p.Verdict == diagnosis.Transaction {
			name := fmt.Sprintf("%s/%d", p.Topic, p.Partition)
			names = append(names, name)
			held[name] = &partitions[i]
		}
	}
	if len(names) == 0 {
		return
	}
	var holders []admin.BlockingTxn
	err := c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) (err error) {
		holders, err = txn.FindBlocking(ctx, a, names)
		return err
	})
	if err != nil {
		fmt.Fprintf(c.Env.Err, "the open transactions cannot be described: %s\n", err)
	}
	for _, h := range holders {
		if p := held[fmt.Sprintf("%s/%d", h.Topic, h.Partition)]; p != nil {
			p.Reason += fmt.Sprintf(": that of %s (see gregor txn holders)", h.Name())
		}
	}
}

func (r *groupReport) print(c *command.Connection) error {
	var rows [][]any
	for _, p := range r.Partitions {
		if p.Members > 1 {
			p.Member = fmt.Sprintf("%d members", p.Members)
			p.Host = ""
		}
		rows = append(rows, []any{
			p.Topic, p.Partition, p.Committed, p.End, p.Lag, command.EscapeControls(p.Member), p.Host, lagTimeText(p.LagSeconds), p.Verdict,
		})
	}
	header := []string{"topic", "partition", "committed", "end", "lag", "member", "host", "waiting", "verdict"}
	if err := c.PrintTable(r, header, rows); err != nil || c.JSON {
		return err
	}

	out := c.Env.Out
	fmt.Fprintf(out, "\n%s group %s is %s with %s, and %s\n",
		r.Type, r.Group, r.State, plural.Count(r.Members, "member"), r.phrase(r.Lag))
	for _, note := range r.sentences() {
		fmt.Fprintln(out, note)
	}
	if r.Reason != "" {
		fmt.Fprintf(out, "%s: %s\n", r.Verdict, command.EscapeControls(r.Reason))
	}
	if r.QuotasUnknown {
		fmt.Fprintln(out, "it is unknown whether a quota is the reason: that needs Describe on the cluster, and an answer from all brokers "+
			"with Gregor 0.12 or later")
	}
	if r.keyNote != "" {
		fmt.Fprintln(out, command.EscapeControls(r.keyNote))
	}
	if r.KeyWaitsUnknown != "" {
		fmt.Fprintln(out, "it is unknown how many records wait for their key:", command.EscapeControls(r.KeyWaitsUnknown))
	}
	if r.idleNote != "" {
		fmt.Fprintln(out, r.idleNote)
	}
	if r.Rates != nil {
		fmt.Fprintf(out, "records a second: %.1f consumed, %.1f produced\n", r.Rates.Consumed, r.Rates.Produced)
	}

	if len(r.Rebalances) == 0 {
		return nil
	}
	rows = nil
	for _, b := range slices.Backward(r.Rebalances) {
		took, moved := "in progress", strconv.Itoa(b.Moved)
		if !b.Ended.IsZero() {
			took = b.Took().Round(time.Millisecond).String()
		}
		if len(b.Moves) > 0 {
			moved = b.What()
		}
		rows = append(rows, []any{
			b.Began.Local().Format(time.DateTime), took, command.EscapeControls(b.Why()), command.EscapeControls(moved),
		})
	}
	fmt.Fprintln(out)
	return c.PrintTable(nil, []string{"rebalance", "took", "cause", "moved"}, rows)
}

func lagTimeText(seconds int64) string {
	if seconds < 0 {
		return "-"
	}
	return (time.Duration(seconds) * time.Second).String()
}
