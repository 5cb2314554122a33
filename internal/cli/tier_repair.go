// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
)

// tierVerified is the output of gregor tier verify --json.
type tierVerified struct {
	Partitions int      `json:"partitions"`
	Objects    int64    `json:"objects"`
	Bytes      int64    `json:"bytes"`
	Problems   []string `json:"problems"`
	// Strays are directories in the store of topics that the metadata does not know.
	Strays []string `json:"strays"`
}

func tierVerify(c *command.Connection) *cobra.Command {
	var read bool
	cmd := &cobra.Command{
		Use: "verify [TOPIC]", Short: "check that the store has all objects",
		Long: "Have the leaders check that the objects of one topic, or of all, are in the store and have their size.\n" +
			"The exit status is 1 if one is missing or damaged.",
		Example: "  gregor tier verify\n  gregor tier verify clicks --read", Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.CompleteTopics,
		RunE: withTier(c, func(ctx context.Context, s tierSession, args []string) error {
			all, err := s.verify(ctx, firstOrEmpty(args), read)
			if err != nil {
				return err
			}
			err = c.PrintResult(all, "checked %s of %s: %s", command.Counted(all.Objects, "object", "objects"),
				command.Counted(all.Partitions, "partition", "partitions"), command.SizeText(all.Bytes))
			if err != nil {
				return err
			}
			for _, url := range all.Strays {
				fmt.Fprintf(c.Env.Err, "%s belongs to no topic that the metadata knows. It is kept until you delete it.\n", command.EscapeControls(url))
			}
			return s.failWith(all.Problems)
		}),
	}
	cmd.Flags().BoolVar(&read, "read", false, "read every batch and check its checksum")
	return cmd
}

// verifyProgress is the least time between two lines of progress.
const verifyProgress = 2 * time.Second

func (s tierSession) verify(ctx context.Context, topic string, read bool) (*tierVerified, error) {
	r, err := s.report(ctx, topic)
	if err != nil {
		return nil, err
	}
	var total int64
	for _, p := range r.Partitions {
		total += p.Objects
	}
	all := &tierVerified{Partitions: len(r.Partitions), Problems: []string{}, Strays: []string{}}
	if r.Leaderless > 0 {
		all.Problems = append(all.Problems, r.leaderless())
	}
	printed := time.Now()
	for _, p := range r.Partitions {
		req := activity.TierRequest{Operation: activity.TierVerify, Topic: p.Topic, Partition: p.Partition, Read: read}
		for more := true; more; {
			resp, err := s.ask(ctx, p.Leader, req)
			if err != nil {
				return nil, fmt.Errorf("%s-%d cannot be checked: %w", p.Topic, p.Partition, err)
			}
			all.add(p, resp.Verified)
			req.From, more = resp.Verified.Next, resp.Verified.More
			if time.Since(printed) >= verifyProgress {
				printed = time.Now()
				total = max(total, all.Objects)
				fmt.Fprintf(s.Env.Err, "checked %s of %s\n", diagnose.Number(all.Objects), diagnose.Count(total, "object"))
			}
		}
	}
	if topic != "" {
		return all, nil
	}
	resp, err := s.ask(ctx, r.Brokers[0].ID, activity.TierRequest{Operation: activity.TierStrays})
	all.Strays = append(all.Strays, resp.Strays...)
	return all, err
}

func (v *tierVerified) add(p tierPartition, part activity.TierVerified) {
	v.Objects += part.Objects
	v.Bytes += part.Bytes
	for _, fault := range part.Faults {
		v.Problems = append(v.Problems, fmt.Sprintf("%s-%d: %s", p.Topic, p.Partition, fault))
	}
}

func tierAdopt(c *command.Connection) *cobra.Command {
	var store, dryRun bool
	cmd := &cobra.Command{
		Use: "adopt [TOPIC]", Short: "take what the store has, after the metadata was repaired or copied back",
		Long: "Make the newest manifest in the store the current one, in each partition of a topic whose metadata is\n" +
			"older than the store. First make sure that no other cluster with the same id uses the store.\n" +
			"With --store, make the brokers' store that of the cluster instead. That is refused if the former one has objects,\n" +
			"unless --lost gives them up.",
		Example: "  gregor tier adopt clicks --dry-run\n  gregor tier adopt clicks\n  gregor tier adopt --store",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: c.CompleteTopics,
		PreRunE: func(_ *cobra.Command, args []string) error {
			if store == (len(args) > 0) {
				return command.Usagef("name a topic, or use --store")
			}
			return nil
		},
		RunE: withTier(c, func(ctx context.Context, s tierSession, args []string) error {
			r, err := s.report(ctx, firstOrEmpty(args))
			if err != nil {
				return err
			}
			if store {
				return s.adoptStore(ctx, r.Brokers[0], dryRun)
			}
			return s.adopt(ctx, r, dryRun)
		}),
	}
	cmd.Flags().BoolVar(&store, "store", false, "take the store of gregor.tier.url in place of one that has no objects")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be adopted")
	addLostStoreFlag(c, cmd, &store, &dryRun)
	return cmd
}

func (s tierSession) adoptStore(ctx context.Context, b tierBroker, dryRun bool) error {
	if _, err := s.ask(ctx, b.ID, activity.TierRequest{Operation: activity.TierAdoptStore, DryRun: dryRun}); err != nil {
		return err
	}
	verb := "is"
	if dryRun {
		verb = "would be"
	}
	return s.PrintResult(map[string]any{"store": b.URL, "adopted": !dryRun}, "the cluster's store %s %s", verb, command.EscapeControls(b.URL))
}

// tierAdoption is an element of the output of gregor tier adopt --json.
type tierAdoption struct {
	Partition int32 `json:"partition"`
	activity.TierAdopted
}

// adopt goes on after a partition that fails, so that the output has all that were changed.
func (s tierSession) adopt(ctx context.Context, r *tierReport, dryRun bool) error {
	adopted := []tierAdoption{}
	var rows [][]any
	var problems []string
	for _, p := range r.Partitions {
		req := activity.TierRequest{Operation: activity.TierAdopt, Topic: p.Topic, Partition: p.Partition, DryRun: dryRun}
		resp, err := s.ask(ctx, p.Leader, req)
		if err != nil {
			problems = append(problems, fmt.Sprintf("%s-%d: %v", p.Topic, p.Partition, err))
		}
		if a := resp.Adopted; a != nil {
			local := "kept"
			if a.ReplacesLog {
				local = "replaced"
			}
			adopted = append(adopted, tierAdoption{p.Partition, *a})
			rows = append(rows, []any{p.Partition, a.Start, a.End, local, command.EscapeControls(a.Manifest)})
		}
	}
	if r.Leaderless > 0 {
		problems = append(problems, r.leaderless())
	}
	if err := s.PrintTable(adopted, []string{"partition", "start", "uploaded end", "local log", "manifest"}, rows); err != nil {
		return err
	}
	switch {
	case s.JSON:
	case len(adopted)+len(problems) == 0:
		fmt.Fprintln(s.Env.Err, "The metadata matches the store, so there is nothing to adopt.")
	case dryRun:
		fmt.Fprintln(s.Env.Err, "Nothing was changed.")
	}
	return s.failWith(problems)
}
