// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
)

func newTier(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("tier", "show, verify and repair what tiered topics have in the store"))
	cmd.AddCommand(tierStatus(c), tierVerify(c), tierAdopt(c))
	return cmd
}

// tierTimeout is how long a broker may take for one request, in which it may read objects at a limited rate.
const tierTimeout = 10 * time.Minute

// tierSession asks the brokers of a cluster about their store.
type tierSession struct {
	*command.Connection
	client *kgo.Client
	// quick has the usual time-outs, and connections on which no long request is waiting.
	quick *kgo.Client
	// patience is for how long a request that fails for a passing reason is repeated.
	patience time.Duration
}

func withTier(c *command.Connection, run func(context.Context, tierSession, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		cl, err := c.NewClient(kgo.RequestTimeoutOverhead(tierTimeout))
		if err != nil {
			return err
		}
		defer cl.Close()

		quick, err := kgo.NewClient(append(cl.Opts(), kgo.RequestTimeoutOverhead(command.RequestTimeout))...)
		if err != nil {
			return err
		}
		defer quick.Close()

		s := tierSession{Connection: c, client: cl, quick: quick, patience: defaultTierWait}
		return c.ExplainError(run(cmd.Context(), s, args))
	}
}

func (s tierSession) ask(ctx context.Context, broker int32, req activity.TierRequest) (activity.TierResponse, error) {
	resp, err := admin.AskTier(ctx, s.client.Broker(int(broker)), req)
	if refusal, ok := errors.AsType[*admin.TierRefusal](err); ok {
		refusal.Reason = command.WithoutControlCodes(refusal.Reason)
	}
	return resp, err
}

// tierReport is the output of gregor tier status --json.
type tierReport struct {
	Brokers    []tierBroker    `json:"brokers"`
	Partitions []tierPartition `json:"partitions"`
	// Leaderless counts the partitions of which nothing is known, not even whether they are tiered.
	Leaderless int      `json:"leaderless"`
	Deleting   []string `json:"deleting"`
	// Points is nil for a single topic, and for a cluster without backup points.
	Points *tierPoints `json:"points,omitempty"`
	// HiddenTopics are left out, because the user may not describe them. It is unknown whether they are tiered.
	HiddenTopics command.HiddenTopics `json:"hidden_topics,omitempty"`

	// unreported counts those of Leaderless for which the metadata names a leader.
	unreported int
}

type tierBroker struct {
	ID int32 `json:"id"`
	activity.Tier
}

type tierPartition struct {
	activity.TierPartition
	Leader int32 `json:"leader"`

	replicas []int32
}

func (r *tierReport) add(broker int32, resp activity.TierResponse) {
	r.Brokers = append(r.Brokers, tierBroker{broker, *cmp.Or(resp.Tier, &activity.Tier{Error: "it has no store. Set gregor.tier.url"})})
	for _, p := range resp.Partitions {
		r.Partitions = append(r.Partitions, tierPartition{TierPartition: p, Leader: broker})
	}
	r.Deleting = slices.Compact(slices.Sorted(slices.Values(append(r.Deleting, resp.Deleting...))))
	if r.Deleting == nil {
		r.Deleting = []string{}
	}
}

// problems has a line for each.
func (r *tierReport) problems() (lines []string) {
	for _, b := range r.Brokers {
		if b.Error != "" {
			lines = append(lines, fmt.Sprintf("broker %d cannot use the store: %s", b.ID, b.Error))
		}
		for _, p := range b.Problems {
			lines = append(lines, fmt.Sprintf("%s-%d: %s", p.Topic, p.Partition, p.Message))
		}
	}
	return append(lines, r.leftOut()...)
}

// leftOut has a line for each reason why the report may lack partitions.
func (r *tierReport) leftOut() (lines []string) {
	if r.Leaderless > 0 {
		lines = append(lines, r.leaderless())
	}
	if r.HiddenTopics > 0 {
		lines = append(lines, r.HiddenTopics.String()+". Without that, name one topic")
	}
	return lines
}

func (r *tierReport) leaderless() string {
	return plural.Phrase(r.Leaderless, "partition is", "partitions are") + " left out for lack of a leader (see gregor cluster status)"
}

// failWith prints problems, and returns the error for the exit status if there are any.
func (s tierSession) failWith(problems []string) error {
	for _, line := range problems {
		fmt.Fprintln(s.Env.Err, command.EscapeControls(line))
	}
	if len(problems) > 0 {
		return fmt.Errorf("found %s", plural.Count(len(problems), "problem"))
	}
	return nil
}

func firstOrEmpty(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

func tierStatus(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "status [TOPIC]", Short: "show what is local, what is in the store, and what waits for its upload",
		Long: "Show the topics that are tiered or backed up, or the partitions of one. Local bytes are those of\n" +
			"the leaders. The exit status is 1 if there is a problem.",
		Example: "  gregor tier status\n  gregor tier status clicks", Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.CompleteTopics,
		RunE: withTier(c, func(ctx context.Context, s tierSession, args []string) error {
			r, err := s.report(ctx, firstOrEmpty(args))
			if err != nil {
				return err
			}
			header, rows := r.topicTable()
			if len(args) > 0 {
				header, rows = r.partitionTable()
			} else {
				r.Points = s.points(ctx)
			}
			if err := c.PrintTable(r, header, rows); err != nil {
				return err
			}
			if !c.JSON {
				r.printStore(c.Env.Err)
			}
			return s.failWith(append(r.problems(), s.gaps(ctx, r)...))
		}),
	}
}

func (r *tierReport) topicTable() (header []string, rows [][]any) {
	var sum activity.TierPartition
	partitions := 0
	for i, p := range r.Partitions {
		partitions++
		sum.LocalBytes += p.LocalBytes
		sum.RemoteBytes += p.RemoteBytes
		sum.LagBytes += p.LagBytes
		sum.Objects += p.Objects
		if i+1 < len(r.Partitions) && r.Partitions[i+1].Topic == p.Topic {
			continue
		}
		use := "backup"
		if p.Tiered {
			use = "tiered"
		}
		rows = append(rows, []any{
			p.Topic, use, partitions,
			bytesize.Text(sum.LocalBytes), bytesize.Text(sum.RemoteBytes), sum.Objects, bytesize.Text(sum.LagBytes),
		})
		sum, partitions = activity.TierPartition{}, 0
	}
	return []string{"topic", "use", "partitions", "local", "remote", "objects", "to upload"}, rows
}

func (r *tierReport) partitionTable() (header []string, rows [][]any) {
	for _, p := range r.Partitions {
		rows = append(rows, []any{
			p.Partition, p.Leader, p.Start, p.LocalStart, p.UploadedEnd, p.End,
			bytesize.Text(p.LocalBytes), bytesize.Text(p.RemoteBytes), p.Objects, bytesize.Text(p.LagBytes),
		})
	}
	return []string{"partition", "leader", "start", "local start", "uploaded end", "end", "local", "remote", "objects", "to upload"}, rows
}

func (r *tierReport) printStore(w io.Writer) {
	var urls []string
	for _, b := range r.Brokers {
		if b.URL != "" && !slices.Contains(urls, b.URL) {
			urls = append(urls, b.URL)
		}
	}
	fmt.Fprintf(w, "The store is %s\n", command.EscapeControls(strings.Join(urls, " and ")))
	if r.Points != nil {
		fmt.Fprintln(w, r.Points)
	}
	if len(r.Deleting) > 0 {
		fmt.Fprintf(w, "It still has objects of deleted topics: %s\n", diagnose.List(r.Deleting))
	}
}
