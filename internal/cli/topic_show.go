// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/clientlist"
	"gregor/internal/client/observe"
	"gregor/internal/client/retention"
	"gregor/internal/client/topicowner"
	"gregor/internal/client/topics"
	"gregor/internal/client/usage"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/clientsapi"
)

// shownTopic is what gregor topic show has found.
type shownTopic struct {
	*command.Connection
	scan, clients bool

	topic *usage.Topic
	owner *topicowner.Owner
	// producersMissing says which producers may be missing, and is empty if none is.
	producers        []usage.Producer
	producersMissing string
	// clientList is nil if there is a clientsErr.
	clientList *clientlist.List
	clientsErr error
	elections  string // It is empty unless the topic has rules for elections of its own.
	named      []usage.NamedGroup
	checked    map[string]activity.Unfinished // by named group
	counts     map[int32]int64                // by partition; nil without --scan
}

type partitionRow struct {
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"in_sync"`
	Start     int64   `json:"start"`
	End       int64   `json:"end"`
	topicFigures
	// Records is the exact number, and is present only with --scan.
	Records *int64 `json:"records,omitempty"`
}

func topicShow(c *command.Connection) *cobra.Command {
	s := &shownTopic{Connection: c}
	cmd := &cobra.Command{
		Use: "show TOPIC", Short: "show a topic's partitions, groups and producers", Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteTopics,
		Long: "Show a topic's partitions, and name its groups and producers on standard error. RECORDS counts\n" +
			"offsets, so compaction and transactions leave fewer records. --scan reads the whole topic, and counts\n" +
			"what gregor consume --committed would print. --clients lists the groups, producers and readers with\n" +
			"their details, including the clients that have disconnected or were refused.",
		Example: "  gregor topic show orders\n  gregor topic show orders --scan\n  gregor topic show orders --clients",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := command.CheckExclusions(cmd, [][]string{{"scan", "clients"}}); err != nil {
				return err
			}
			return s.run(cmd.Context(), args[0])
		},
	}

	cmd.Flags().BoolVar(&s.scan, "scan", false, "read all records, and count the committed ones exactly")
	cmd.Flags().BoolVar(&s.clients, "clients", false, "list the topic's groups, producers and readers instead of its partitions")
	return cmd
}

func (s *shownTopic) run(ctx context.Context, name string) error {
	if err := s.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error { return s.read(ctx, cl, name) }); err != nil {
		return err
	}
	if s.clients {
		return s.printClients()
	}
	if s.scan {
		// A scan takes as long as the topic needs, so it has no deadline.
		err := s.WithClient(ctx, func(ctx context.Context, cl *kgo.Client, _ *kadm.Client) error { return s.count(ctx, cl) })
		if err != nil {
			return fmt.Errorf("the records cannot be counted: %w", err)
		}
	}

	if err := s.printPartitions(); err != nil || s.JSON {
		return err
	}
	s.printSummary()
	return nil
}

func (s *shownTopic) read(ctx context.Context, cl *kgo.Client, name string) error {
	a := kadm.NewClient(cl)
	described, err := describeTopic(ctx, a, name)
	if err != nil {
		return err
	}
	found, err := usage.Read(ctx, a, described)
	if err != nil {
		return err
	}

	usage.AddDetails(ctx, cl, found)
	s.topic = found[0]
	if s.clients || !s.JSON {
		s.owner = readOwners(ctx, cl, name)[name]
		s.producers, s.producersMissing = usage.ReadProducers(ctx, cl, s.topic)
		s.clientList, s.clientsErr = usage.AddClients(ctx, cl, s.topic)
	}
	if !s.clients && !s.JSON {
		settings, _ := retention.ReadTopic(ctx, cl.Request, name) // A user who may not read the settings sees no such groups.
		s.named = usage.ReadNamedGroups(ctx, cl, name, settings.Groups())
		s.elections = usage.DescribeElections(ctx, a, name)
	}
	if len(s.named) > 0 {
		s.readRetentionChecks(ctx, cl)
	}
	return nil
}

// readRetentionChecks asks the leaders what they keep for the named groups.
func (s *shownTopic) readRetentionChecks(ctx context.Context, cl *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, planTime(ctx))
	defer cancel()

	var leaders []diagnose.Broker
	for _, p := range s.topic.Partitions {
		if p.Leader >= 0 && !slices.ContainsFunc(leaders, func(b diagnose.Broker) bool { return b.ID == p.Leader }) {
			leaders = append(leaders, diagnose.Broker{ID: p.Leader})
		}
	}
	var asking sync.WaitGroup
	for i, b := range leaders {
		asking.Go(func() { leaders[i] = observe.AskBroker(ctx, cl, b) })
	}
	asking.Wait()

	s.checked = map[string]activity.Unfinished{}
	for _, u := range diagnose.SumUnfinished(leaders) {
		if u.Topic == s.topic.Name {
			s.checked[u.Group] = u
		}
	}
}

// count stops at the end offsets that are shown, so that the numbers of a row agree while producers write.
func (s *shownTopic) count(ctx context.Context, cl *kgo.Client) error {
	defer s.Env.NoticeIfSlow("reading all records of %s", s.topic.Name)()
	partitions := s.topic.Partitions
	if unlisted := usage.Total(partitions...).Unlisted; unlisted > 0 {
		return fmt.Errorf("%s no leader (see gregor cluster status)", plural.Phrase(unlisted, "partition has", "partitions have"))
	}

	s.counts = map[int32]int64{}
	reached := map[int32]int64{}
	err := topics.ScanStable(ctx, cl, s.topic.Name, reached, func(records []*kgo.Record) error {
		for _, r := range records {
			if int(r.Partition) < len(partitions) && r.Offset < partitions[r.Partition].End {
				s.counts[r.Partition]++
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	for _, p := range partitions {
		if reached[p.Partition] < p.End {
			fmt.Fprintf(s.Env.Err, "note: a transaction is open in partition %d, so the records from offset %d on are not counted\n",
				p.Partition, reached[p.Partition])
		}
	}
	return nil
}

func (s *shownTopic) printPartitions() error {
	list, rows := []partitionRow{}, [][]any{}
	for _, p := range s.topic.Partitions {
		total := usage.Total(p)
		r := partitionRow{
			Partition: p.Partition, Leader: p.Leader, Replicas: p.Replicas, InSync: p.ISR, Start: p.Start, End: p.End,
			topicFigures: figuresOf(total),
		}
		records := recordsCell(total)
		if s.scan {
			r.Records = new(s.counts[p.Partition])
			records = *r.Records
		}

		list = append(list, r)
		rows = append(rows, []any{
			r.Partition, r.Leader, command.JoinIDs(r.Replicas), command.JoinIDs(r.InSync), r.Start, r.End,
			records, sizeCell(total), lastWriteCell(total),
		})
	}

	header := upperBoundHeader
	if s.scan {
		header = "records"
	}
	reportUnknownOffsets(s.Connection, usage.Total(s.topic.Partitions...).Unlisted)
	return s.PrintTable(list, []string{"partition", "leader", "replicas", "in sync", "start", "end", header, "size", timestampHeader}, rows)
}

// printSummary writes to standard error, because scripts take each line of the table for a partition.
func (s *shownTopic) printSummary() {
	if s.scan {
		var sum int64
		for _, n := range s.counts {
			sum += n
		}
		fmt.Fprintf(s.Env.Err, "%s has %s\n", s.topic.Name, plural.Count(sum, "record"))
	}

	var groups, producers []string
	for _, r := range s.topic.Readers {
		groups = append(groups, fmt.Sprintf("%s (%s)", r.Group, plural.Count(r.Members, "member")))
	}
	for _, p := range s.producers {
		producers = append(producers, cmp.Or(p.TransactionalID, p.Client, fmt.Sprintf("id %d", p.ID)))
	}
	slices.Sort(producers)
	s.printOwner()
	fmt.Fprintln(s.Env.Err, "groups:", cmp.Or(namesText(groups, s.groupsMissing()), "none"))
	fmt.Fprintln(s.Env.Err, "producers:", cmp.Or(namesText(slices.Compact(producers), s.producersMissing), "none is connected"))
	if readers := s.topic.ReadersWithoutGroup(); len(readers) > 0 {
		fmt.Fprintln(s.Env.Err, "readers without a group:", namesText(readers, ""))
	}
	if s.elections != "" {
		fmt.Fprintln(s.Env.Err, "elections:", s.elections)
	}
	for _, g := range s.named {
		fmt.Fprintln(s.Env.Err, "retention waits for:", command.EscapeControls(g.Describe(s.topic.Extents(), s.checked[g.ID])))
	}
}

func (s *shownTopic) printOwner() {
	if s.owner != nil && !s.JSON {
		fmt.Fprintln(s.Env.Err, "owner:", command.EscapeControls(s.owner.String()))
	}
}

func (s *shownTopic) groupsMissing() string {
	if s.topic.ReadersComplete {
		return ""
	}
	return "this user lacks Describe on the cluster or on a group, or a coordinator has not answered"
}

// namesText takes the reason why names may be missing, which is empty if the list is complete.
func namesText(names []string, missing string) string {
	text := command.EscapeControls(diagnose.List(names))
	switch {
	case missing == "":
		return text
	case len(names) == 0:
		return "unknown, because " + missing
	}
	return text + "; others are unknown, because " + missing
}

func (s *shownTopic) printClients() error {
	s.printOwner()
	if missing := s.groupsMissing(); missing != "" {
		fmt.Fprintln(s.Env.Err, "note: groups may be missing, because", missing)
	}
	if s.producersMissing != "" {
		fmt.Fprintln(s.Env.Err, "note: producers may be missing, because", s.producersMissing)
	}
	if s.clientsErr != nil {
		fmt.Fprintln(s.Env.Err, "note: readers, and clients that have disconnected or were refused, are unknown:", client.ErrorText(s.clientsErr))
	} else if !s.JSON {
		printClientNotes(s.Connection, s.clientList)
	}

	result := map[string]any{
		"topic": s.topic.Name, "groups": append([]admin.Reader{}, s.topic.Readers...), "groups_incomplete": !s.topic.ReadersComplete,
		"producers": append([]usage.Producer{}, s.producers...), "producers_incomplete": s.producersMissing != "", "owner": s.owner,
		"clients": append([]clientlist.Client{}, s.topic.Clients...), "clients_incomplete": s.topic.ClientsIncomplete,
	}
	header := []string{"kind", "name", "members", "software", "user", "host", "last write", "last read", "open", "largest batch", "refused"}
	return s.PrintTable(result, header, s.clientRows())
}

func (s *shownTopic) clientRows() (rows [][]any) {
	for _, r := range s.topic.Readers {
		rows = append(rows, []any{r.Type + " group", r.Group, r.Members, "", "", "", "", "", "", "", ""})
	}

	byIdentity := map[clientsapi.Identity]clientlist.Client{}
	for _, c := range s.topic.Clients {
		byIdentity[c.Identity] = c
	}
	orUnknown := func(text string) string { return cmp.Or(text, unknownCell) }
	for _, p := range s.topic.WithClients(s.producers) {
		var names []string
		if p.Client != "" {
			names = append(names, p.Client)
		}
		if p.ID >= 0 {
			names = append(names, strings.TrimSpace(fmt.Sprintf("id %d %s", p.ID, p.TransactionalID)))
		}
		figures := []any{unknownCell, unknownCell, unknownCell}
		if c, isCounted := byIdentity[p.Identity()]; isCounted {
			figures = []any{c.Connections, bytesCell(c.LargestBatch), nameCell(diagnose.List(c.Errors()))}
		}
		rows = append(rows, append([]any{
			"producer", nameCell(strings.Join(names, ", ")), "", orUnknown(p.Software), orUnknown(p.User), orUnknown(p.Host),
			lastTimeCell(p.LastRecord), "",
		}, figures...))
	}

	for _, c := range s.topic.Clients {
		if c.Reads() {
			rows = append(rows, []any{
				"reader", nameCell(c.ClientID), "", orUnknown(c.Software), c.User, orUnknown(c.Host), "", timeCell(c.LastRead),
				c.Connections, "", nameCell(diagnose.List(c.Errors())),
			})
		}
	}
	return rows
}
