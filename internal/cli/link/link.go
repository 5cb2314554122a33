// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose/linkstatus"
)

func Command(e *command.Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("link", "copy topics and groups from another cluster with their offsets; move in, or fail over"))
	cmd.AddCommand(
		linkCheck(c), linkCreate(c), linkStatus(c), linkSync(c),
		linkChange(c, linkstatus.Pause, "pause NAME [TOPIC...]", "stop copying, for a whole link or for some mirrors", "paused"),
		linkChange(c, linkstatus.Resume, "resume NAME [TOPIC...]", "continue copying, and cancel a promotion that is still waiting", "resumed"),
		linkAlter(c), linkPromote(c), linkFailover(c), linkCopyAccess(c),
		linkChange(c, linkstatus.Delete, "delete NAME", "delete a link that has no mirrors left; promoted topics stay", "deleted"),
	)
	return cmd
}

// linkClient sends the requests of one command about one link.
type linkClient struct {
	*command.Connection
	client *kgo.Client
	name   string
}

// linkTimeout is longer than a broker waits for the source and the controller, so that its reason arrives.
const linkTimeout = 40 * time.Second

func withLink(cmd *cobra.Command, c *command.Connection, name string, do func(context.Context, *linkClient) error) error {
	cl, err := c.NewClient(kgo.RequestTimeoutOverhead(linkTimeout))
	if err != nil {
		return err
	}
	defer cl.Close()
	return c.ExplainError(do(cmd.Context(), &linkClient{c, cl, name}))
}

func (l *linkClient) ask(ctx context.Context, r linkstatus.Request) (*linkstatus.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, max(l.Deadline(), linkTimeout))
	defer cancel()
	r.Link = l.name
	return admin.AskLinks(ctx, l.client, r)
}

// askOne is ask for a request that is answered with the link.
func (l *linkClient) askOne(ctx context.Context, r linkstatus.Request) (*linkstatus.Link, error) {
	resp, err := l.ask(ctx, r)
	if err != nil {
		return nil, err
	}
	if len(resp.Links) == 0 {
		return nil, fmt.Errorf("link %s was deleted", l.name)
	}
	return &resp.Links[0], nil
}

func (l *linkClient) status(ctx context.Context) (*linkstatus.Link, error) {
	return l.askOne(ctx, linkstatus.Request{Action: linkstatus.Status})
}

var errLinkTimeout = errors.New("the time is up")

// await polls the status until done, and outlasts the failures of brokers. With errLinkTimeout it returns the last status.
func (l *linkClient) await(ctx context.Context, until time.Time, done func(*linkstatus.Link) bool) (last *linkstatus.Link, _ error) {
	backoff := wait.Backoff{First: 50 * time.Millisecond, Longest: 500 * time.Millisecond}
	for attempt := 1; ; attempt++ {
		status, err := l.status(ctx)
		if err == nil {
			last = status
		}
		switch {
		case err == nil && done(status):
			return status, nil
		case errors.Is(err, kerr.ClusterAuthorizationFailed), time.Now().After(until) && last == nil:
			return nil, err
		case time.Now().After(until):
			return last, errLinkTimeout
		}
		if err := wait.Sleep(ctx, backoff.Delay(attempt)); err != nil {
			return nil, err
		}
	}
}

// firstRoundWait is how long create waits to show what the link copies.
const firstRoundWait = 20 * time.Second

func linkCreate(c *command.Connection) *cobra.Command {
	r := linkstatus.Request{Action: linkstatus.Create}
	var excluded exclusions
	cmd := &cobra.Command{
		Use: "create NAME", Short: "begin to copy from the cluster that NAME.properties describes", Args: cobra.ExactArgs(1),
		Long: "Begin to copy topics with their offsets, settings and groups from a running Kafka or Gregor.\n" +
			"The copies are read-only until they are promoted.\n\n" +
			"Every broker needs the file NAME.properties in gregor.link.sources.dir, with bootstrap.servers\n" +
			"and the credentials for the source, as a Java client has them. Patterns are regular expressions for\nwhole names.",
		Example: "  gregor link create old\n  gregor link create old --topics 'orders.*' --topics payments --groups 'billing-.*' --schemas\n" +
			"  gregor link create standby --reverse",
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLink(cmd, c, args[0], func(ctx context.Context, l *linkClient) error {
				if _, err := l.ask(ctx, excluded.addTo(r)); err != nil {
					return err
				}
				status, err := l.await(ctx, time.Now().Add(firstRoundWait), func(s *linkstatus.Link) bool {
					pending := slices.ContainsFunc(s.Skipped, func(t linkstatus.Skipped) bool { return t.Pending })
					return s.Unreachable != "" || (!s.LastContact.IsZero() && !pending)
				})
				if status == nil {
					return fmt.Errorf("link %s is created, but its status cannot be read: %w", l.name, err)
				}
				return printLinks(c, []linkstatus.Link{*status})
			})
		},
	}
	addSelectionFlags(cmd, &r, &excluded)
	cmd.Flags().BoolVar(&r.Reverse, "reverse", false, "make topics of this cluster mirrors in place, if their copies in the source were promoted")
	return cmd
}

func addSelectionFlags(cmd *cobra.Command, r *linkstatus.Request, excluded *exclusions) {
	cmd.Flags().StringArrayVar(&r.Topics, "topics", []string{".*"}, "a pattern for the topics to copy; may be repeated")
	cmd.Flags().StringArrayVar(&r.Groups, "groups", []string{".*"}, "a pattern for the groups to copy; may be repeated")
	excluded.addFlags(cmd)
	cmd.Flags().BoolVar(&r.Schemas, "schemas", false, "also copy the schema registry's topic, so that schema ids stay")
}

func linkChange(c *command.Connection, action linkstatus.Action, use, short, done string) *cobra.Command {
	args := cobra.MinimumNArgs(1)
	if action == linkstatus.Delete {
		args = cobra.ExactArgs(1)
	}
	return &cobra.Command{
		Use: use, Short: short, Args: args, Example: "  gregor link " + string(action) + " old",
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLink(cmd, c, args[0], func(ctx context.Context, l *linkClient) error {
				topics := args[1:]
				if _, err := l.ask(ctx, linkstatus.Request{Action: action, Topics: topics}); err != nil {
					return err
				}
				result := map[string]any{"link": l.name, "topics": topics, done: true}
				if len(topics) > 0 {
					return c.PrintResult(result, "%s %s of link %s", done, plural.Count(len(topics), "mirror"), l.name)
				}
				return c.PrintResult(result, "%s link %s", done, l.name)
			})
		},
	}
}
