// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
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
	var patience time.Duration
	cmd := &cobra.Command{
		Use: "verify [TOPIC]", Short: "check that the store has all objects",
		Long: "Have the leaders check that the objects of one topic, or of all, are in the store and have their size.\n" +
			"The exit status is 1 if one is missing or damaged, or cannot be read, or if topics are hidden from the user.\n" +
			"The check continues after a change of leader.",
		Example: "  gregor tier verify\n  gregor tier verify clicks --read", Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.CompleteTopics,
		RunE: withTier(c, func(ctx context.Context, s tierSession, args []string) error {
			if patience < 0 {
				return command.Usagef("--wait cannot be negative")
			}
			s.patience = patience

			all, err := s.verify(ctx, firstOrEmpty(args), read)
			if err != nil {
				return err
			}
			err = c.PrintResult(all, "checked %s of %s: %s", plural.Count(all.Objects, "object"),
				plural.Count(all.Partitions, "partition"), bytesize.Text(all.Bytes))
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
	cmd.Flags().DurationVar(&patience, "wait", defaultTierWait, "how long to wait for a leader or a store that goes away during the check")
	return cmd
}

// verifyProgress is the least time between two lines of progress.
const verifyProgress = 2 * time.Second

func (s tierSession) verify(ctx context.Context, topic string, read bool) (*tierVerified, error) {
	r, err := s.report(ctx, topic)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(r.Brokers, func(b tierBroker) bool { return b.Error == "" }) {
		s.patience = 0 // No work is lost yet, and a monitor wants its answer.
	}

	all := &tierVerified{Problems: []string{}, Strays: []string{}}
	all.Problems = append(all.Problems, r.leftOut()...)

	asker, progress := s.asker(), s.verifyProgress(r, all)
	for i, p := range r.Partitions {
		err := all.check(ctx, asker, s.leaderOf(p), p, read, progress)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			fmt.Fprintf(s.Env.Err, "%s-%d was deleted during the check\n", p.Topic, p.Partition)
		case errors.Is(err, errTierNoLeader):
			all.Problems = append(all.Problems, fmt.Sprintf("%s-%d cannot be checked: %v", p.Topic, p.Partition, err))
		case err != nil:
			// The others would most likely fail alike, and what was found so far must not be lost.
			all.Problems = append(all.Problems, fmt.Sprintf("%s-%d cannot be checked: %v. The check ends with %s left",
				p.Topic, p.Partition, err, plural.Count(len(r.Partitions)-i, "partition")))
			return all, nil
		}
	}
	if topic != "" {
		return all, nil
	}

	resp, err := asker.ask(ctx, r.Brokers[0].ID, s.anyBroker, activity.TierRequest{Operation: activity.TierStrays})
	if err != nil {
		all.Problems = append(all.Problems, fmt.Sprintf("the store cannot be searched for unknown topics: %v", err))
	}
	all.Strays = append(all.Strays, resp.Strays...)
	return all, nil
}

// verifyProgress returns a function that prints now and then how far a check has come.
func (s tierSession) verifyProgress(r *tierReport, all *tierVerified) func() {
	var total int64
	for _, p := range r.Partitions {
		total += p.Objects
	}

	printed := time.Now()
	return func() {
		if time.Since(printed) >= verifyProgress {
			printed = time.Now()
			fmt.Fprintf(s.Env.Err, "checked %s of %s\n", diagnose.Number(all.Objects), diagnose.Count(max(total, all.Objects), "object"))
		}
	}
}

// check adds the objects of a partition. A new leader continues at the offset at which the former one has stopped.
func (v *tierVerified) check(ctx context.Context, asker *tierAsker, leader tierTarget, p tierPartition, read bool, progress func()) error {
	req := activity.TierRequest{Operation: activity.TierVerify, Topic: p.Topic, Partition: p.Partition, Read: read}
	for more := true; more; {
		resp, err := asker.ask(ctx, p.Leader, leader, req)
		if err != nil {
			return err
		}

		v.add(p, resp.Verified)
		p.Leader = asker.answeredBy
		req.From, more = resp.Verified.Next, resp.Verified.More
		progress()
	}

	v.Partitions++
	return nil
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
		Use: "adopt [TOPIC]", Short: "continue with the objects in the store, after the metadata was repaired or copied back",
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
	return s.PrintResult(map[string]any{"store": b.URL, "adopted": !dryRun},
		"the cluster's store %s %s", verb, command.EscapeControls(b.URL))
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
	asker := s.asker()
	uncertain := false
	for _, p := range r.Partitions {
		req := activity.TierRequest{Operation: activity.TierAdopt, Topic: p.Topic, Partition: p.Partition, DryRun: dryRun}
		resp, err := asker.ask(ctx, p.Leader, s.leaderOf(p), req)
		if err == nil && resp.Adopted == nil && asker.repeated && !dryRun {
			uncertain = true
			fmt.Fprintf(s.Env.Err, "%s-%d matches the store now. An attempt whose answer was lost may have adopted a manifest.\n", p.Topic, p.Partition)
		}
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
	case s.JSON, uncertain:
	case len(adopted)+len(problems) == 0:
		fmt.Fprintln(s.Env.Err, "The metadata matches the store, so there is nothing to adopt.")
	case dryRun:
		fmt.Fprintln(s.Env.Err, "Nothing was changed.")
	}
	return s.failWith(problems)
}
