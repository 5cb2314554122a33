// SPDX-License-Identifier: Apache-2.0

package txn

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
)

const hiddenTxnHelp = "Coordinators report only the transactional ids that you may describe. A running\ntransaction of any other id appears to be hanging."

func Command(e *command.Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("txn", "list open transactions, find those that block consumers, abort them"))
	cmd.AddCommand(txnList(c), txnHolders(c), txnEnd(c))
	return cmd
}

func txnList(c *command.Connection) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list transactions that are open or being completed", Args: cobra.NoArgs,
		Example: "  gregor txn list\n  gregor txn list --all",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithAdmin(cmd.Context(), func(ctx context.Context, a *kadm.Client) error {
				states := openStates
				if all {
					states = nil
				}
				described, err := admin.Transactions(ctx, a, states)
				if err != nil {
					return err
				}
				c.NoteMissingCoordinators(ctx, a, command.TransactionTopic)
				return printTransactions(c, described)
			})
		},
	}
	cmd.Flags().BoolVarP(&all, "all", "a", false, "include ids without an open transaction")
	return cmd
}

// openStates are the states of a transaction that has not ended.
var openStates = []string{"Ongoing", "PrepareCommit", "PrepareAbort"}

type txnRow struct {
	ID          string `json:"transactional_id"`
	State       string `json:"state"`
	Producer    int64  `json:"producer_id"`
	Epoch       int16  `json:"producer_epoch"`
	Coordinator int32  `json:"coordinator"`
	Seconds     int64  `json:"open_seconds"` // -1 if it is not open
	Timeout     int64  `json:"timeout_seconds"`
	Partitions  int    `json:"partitions"`
}

func printTransactions(c *command.Connection, described []kadm.DescribedTransaction) error {
	list := []txnRow{}
	var rows [][]any
	for _, d := range described {
		r := txnRow{
			ID: d.TxnID, State: d.State, Producer: d.ProducerID, Epoch: d.ProducerEpoch,
			Coordinator: d.Coordinator, Seconds: -1, Timeout: int64(d.TimeoutMillis) / 1000,
		}
		d.Topics.Each(func(string, int32) { r.Partitions++ })
		openFor := "-"
		if slices.Contains(openStates, d.State) {
			age := time.Since(time.UnixMilli(d.StartTimestamp))
			r.Seconds = int64(age.Seconds())
			openFor = age.Round(time.Second).String()
		}
		list = append(list, r)
		timeout := time.Duration(r.Timeout) * time.Second
		rows = append(rows, []any{r.ID, r.State, openFor, timeout.String(), r.Partitions, r.Producer, r.Epoch, r.Coordinator})
	}
	return c.PrintTable(list, []string{"id", "state", "open for", "timeout", "partitions", "producer", "epoch", "coordinator"}, rows)
}

func txnHolders(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "holders [TOPIC[/PARTITION]...]", Aliases: []string{"blocking"}, Short: "show the transactions that block read_committed consumers",
		Long: "Consumers with isolation.level=read_committed stop at the first open transaction.\n" +
			"This shows that transaction for each partition that has one. State \"hanging\" means\nthat no coordinator knows it, so that only gregor txn end aborts it.\n" +
			"State \"unknown\" means that the partition or a coordinator has no leader.\n\n" + hiddenTxnHelp,
		Example: "  gregor txn holders\n  gregor txn holders orders/3", ValidArgsFunction: c.CompleteTopics,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithAdmin(cmd.Context(), func(ctx context.Context, a *kadm.Client) error {
				set, err := selectPartitions(ctx, a, args)
				if err != nil {
					return err
				}
				list, err := admin.SurveyBlockingTxns(ctx, a, set)
				if err != nil {
					return err
				}
				return printHolders(c, list)
			})
		},
	}
}

func printHolders(c *command.Connection, list []admin.BlockingTxn) error {
	rows := [][]any{}
	for _, h := range list {
		state := h.State
		if h.Unknown != "" {
			state += ": " + h.Unknown
		}
		if h.StableOffset < 0 {
			rows = append(rows, []any{h.Topic, h.Partition, "-", "-", "-", state, "-", "-"})
			continue
		}
		rows = append(rows, []any{
			h.Topic, h.Partition, h.StableOffset, h.Behind, h.Name(), state,
			time.Since(h.Since).Round(time.Second).String(), h.Since.Format(time.DateTime),
		})
	}
	return c.PrintTable(list, []string{"topic", "partition", "stable offset", "behind", "held by", "state", "for", "since"}, rows)
}

// FindBlocking returns the blocking transactions of the named topics and partitions, or of all.
func FindBlocking(ctx context.Context, a *kadm.Client, names []string) ([]admin.BlockingTxn, error) {
	set, err := selectPartitions(ctx, a, names)
	if err != nil || len(set) == 0 {
		return []admin.BlockingTxn{}, err
	}
	return admin.BlockingTxns(ctx, a, set)
}

// selectPartitions parses names of the form TOPIC and TOPIC/PARTITION. Without names it returns all
// partitions.
func selectPartitions(ctx context.Context, a *kadm.Client, names []string) (kadm.TopicsSet, error) {
	only := map[string][]int32{}
	var topics []string
	for _, n := range names {
		topic, part, found := strings.Cut(n, "/")
		if only[topic] == nil {
			topics = append(topics, topic)
			only[topic] = []int32{}
		}
		if found {
			p, err := strconv.ParseInt(part, 10, 32)
			if err != nil || p < 0 {
				return nil, command.Usagef("%q is no partition number", part)
			}
			only[topic] = append(only[topic], int32(p))
		}
	}
	details, err := a.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, err
	}
	set := kadm.TopicsSet{}
	for _, d := range details.Sorted() {
		if d.Err != nil {
			return nil, fmt.Errorf("%s: %w", d.Topic, d.Err)
		}
		for _, p := range d.Partitions.Sorted() {
			if len(only[d.Topic]) == 0 || slices.Contains(only[d.Topic], p.Partition) {
				set.Add(d.Topic, p.Partition)
			}
		}
	}
	return set, nil
}

func txnEnd(c *command.Connection) *cobra.Command {
	var at string
	cmd := &cobra.Command{
		Use: "end [ID...]", Aliases: []string{"abort"}, Short: "abort open transactions and fence their producers",
		Long: "Abort the open transaction of each transactional id. The producer is fenced and must be\nrestarted.\n\n" +
			"With --at, abort the transaction that blocks read_committed consumers of a partition:\nthrough its coordinator, or if no coordinator knows it, in that partition only.\n\n" +
			hiddenTxnHelp + "\nWith --at it is then aborted in one partition, and its producer can still commit the rest.",
		Example: "  gregor txn end billing-3\n  gregor txn end --at orders/3",
		RunE: func(cmd *cobra.Command, args []string) error {
			if (at == "") == (len(args) == 0) {
				return command.Usagef("name transactional ids, or a partition with --at")
			}
			return c.WithClient(cmd.Context(), func(ctx context.Context, cl *kgo.Client, a *kadm.Client) error {
				ctx, cancel := context.WithTimeout(ctx, 3*command.RequestTimeout)
				defer cancel()
				if at != "" {
					return abortBlockingTxn(ctx, c, cl, a, at)
				}
				for _, id := range args {
					if err := abortTxn(ctx, c, cl, a, id); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&at, "at", "", "the partition, as TOPIC/PARTITION")
	return cmd
}

func abortTxn(ctx context.Context, c *command.Connection, cl *kgo.Client, a *kadm.Client, id string) error {
	// Fencing would create an unknown id, so this checks first whether it exists.
	err := client.Retry(ctx, func() error {
		_, err := admin.DescribeTransaction(ctx, a, id)
		return err
	})
	if err == nil {
		err = client.FenceProducer(ctx, cl, id)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", id, err)
	}
	result := map[string]any{"transactional_id": id, "ended": true}
	return c.PrintResult(result, "aborted the transaction of %s", id)
}

func abortBlockingTxn(ctx context.Context, c *command.Connection, cl *kgo.Client, a *kadm.Client, at string) error {
	if !strings.Contains(at, "/") {
		return command.Usagef("%q is not TOPIC/PARTITION", at)
	}
	list, err := FindBlocking(ctx, a, []string{at})
	if err != nil {
		return err
	}
	if len(list) == 0 {
		return fmt.Errorf("no transaction is open in %s", at)
	}
	h := list[0]
	if h.ID != "" {
		return abortTxn(ctx, c, cl, a, h.ID)
	}
	if h.Link == "" {
		fmt.Fprintln(c.Env.Err, "warning: no coordinator reports this transaction, so it is aborted in this partition only.", diagnose.MayBeRunning)
	}
	if err := h.AbortHanging(ctx, a); err != nil {
		return fmt.Errorf("%s: %w", at, err)
	}
	result := map[string]any{"topic": h.Topic, "partition": h.Partition, "producer_id": h.Producer, "ended": true}
	return c.PrintResult(result, "aborted the transaction of producer %d in %s", h.Producer, at)
}
