// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/config"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/keptapi"
)

func newKept(c *command.Connection) *cobra.Command {
	cmd := command.Parent("kept", "take back or discard the logs that brokers keep after a loss of metadata")
	cmd.AddCommand(newKeptList(c), newKeptAdopt(c), newKeptDiscard(c))
	return cmd
}

// keptView has the kept logs of the brokers that have answered.
type keptView struct {
	Logs []keptapi.Log `json:"logs"`
	// Unknown says for each other broker why its logs are not known.
	Unknown map[int32]string `json:"unknown"`
}

func readKept(ctx context.Context, cl *kgo.Client) (keptView, error) {
	view := keptView{Logs: []keptapi.Log{}, Unknown: map[int32]string{}}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	cluster, err := req.RequestWith(ctx, cl)
	if err != nil {
		return view, err
	}
	if err := kerr.ErrorForCode(cluster.ErrorCode); err != nil {
		return view, err
	}

	for _, b := range cluster.Brokers {
		if b.IsFenced {
			view.Unknown[b.NodeID] = "it is out of service"
			continue
		}
		resp, err := brokercall.KeptLogs.Do(ctx, cl.Broker(int(b.NodeID)), keptapi.Request{})
		switch {
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			return view, err
		case errors.Is(err, extension.ErrAbsent):
			view.Unknown[b.NodeID] = "it is not Gregor"
		case err != nil:
			view.Unknown[b.NodeID] = err.Error()
		}
		view.Logs = append(view.Logs, resp.Logs...)
	}

	slices.SortStableFunc(view.Logs, func(a, b keptapi.Log) int {
		return cmp.Or(
			cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.TopicID, b.TopicID), cmp.Compare(a.Partition, b.Partition),
			cmp.Compare(a.Broker, b.Broker),
		)
	})
	return view, nil
}

// incomplete returns an error if the logs of some broker are not known.
func (v keptView) incomplete() error {
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(v.Unknown)) {
		errs = append(errs, fmt.Errorf("the kept logs of broker %d are unknown: %s", id, v.Unknown[id]))
	}
	return errors.Join(errs...)
}

// ofTopic returns the logs of one topic, by its name or id.
func (v keptView) ofTopic(topic string) (logs []keptapi.Log, _ error) {
	for _, l := range v.Logs {
		if l.Topic != topic && l.TopicID != topic {
			continue
		}
		if len(logs) > 0 && logs[0].TopicID != l.TopicID {
			return nil, fmt.Errorf("several topics named %s are kept, such as %s and %s: name one by its id", topic, logs[0].TopicID, l.TopicID)
		}
		logs = append(logs, l)
	}
	if len(logs) == 0 {
		return nil, errors.Join(fmt.Errorf("no broker is known to keep a log of %s (see gregor cluster kept list)", topic), v.incomplete())
	}
	return logs, nil
}

func printKept(c *command.Connection, view keptView) error {
	var rows [][]any
	for _, l := range view.Logs {
		rows = append(rows, []any{l.Topic, l.TopicID, l.Partition, l.Broker, l.Start, l.End, bytesize.Text(l.Bytes)})
	}
	return c.PrintTable(view, []string{"topic", "topic id", "partition", "broker", "start", "end", "size"}, rows)
}

func newKeptList(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list the kept logs of all brokers", Args: cobra.NoArgs,
		Long: "A broker keeps a log that the metadata no longer assign to it, unless they prove that its topic was\n" +
			"deleted or its replica was moved. The command fails after the list if a broker does not answer.",
		Example: "  gregor cluster kept list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				view, err := readKept(ctx, cl)
				if err != nil {
					return err
				}
				if err := printKept(c, view); err != nil {
					return err
				}
				return view.incomplete()
			})
		},
	}
}

func newKeptDiscard(c *command.Connection) *cobra.Command {
	var execute, evenProtected bool
	cmd := &cobra.Command{
		Use: "discard TOPIC", Short: "delete the kept logs of a topic", Args: cobra.ExactArgs(1),
		Long: "Delete the kept logs of a topic, which is named by its name or id. A topic of the cluster with that\n" +
			"name is not affected, nor are objects in a store. Without --execute the logs are only listed.",
		Example: "  gregor cluster kept discard old-orders --execute",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				view, err := readKept(ctx, cl)
				if err != nil {
					return err
				}
				if view.Logs, err = view.ofTopic(args[0]); err != nil {
					return err
				}

				former := keptapi.Newest(view.Logs)
				if former != nil && config.IsProtected(former.Settings[config.TopicProtected]) && !evenProtected {
					return fmt.Errorf("%s was protected: add --protected to discard its logs all the same", args[0])
				}

				if !execute {
					fmt.Fprintln(c.Env.Err, "nothing is changed without --execute")
				} else if err := discardKept(ctx, cl, c.Env.Err, view.Logs, evenProtected); err != nil {
					return err
				}
				if err := printKept(c, view); err != nil {
					return err
				}
				return view.incomplete()
			})
		},
	}
	cmd.Flags().BoolVar(&execute, "execute", false, "delete the logs")
	cmd.Flags().BoolVar(&evenProtected, "protected", false, "also discard the logs of a topic that has or had gregor.protected")
	return cmd
}

// discardsPerRequest keeps a request within the brokers' limit.
const discardsPerRequest = 10_000

func discardKept(ctx context.Context, cl *kgo.Client, warnings io.Writer, logs []keptapi.Log, evenProtected bool) error {
	byBroker := map[int32][]string{}
	for _, l := range logs {
		byBroker[l.Broker] = append(byBroker[l.Broker], l.ID)
	}

	discarded := 0
	for _, broker := range slices.Sorted(maps.Keys(byBroker)) {
		for ids := range slices.Chunk(byBroker[broker], discardsPerRequest) {
			resp, err := brokercall.KeptLogs.Do(ctx, cl.Broker(int(broker)), keptapi.Request{Discard: ids, Protected: evenProtected})
			if err == nil && resp.Error != "" {
				err = errors.New(resp.Error)
			}
			if err != nil {
				fmt.Fprintf(warnings, "%d of %d logs were discarded before broker %d failed; gregor cluster kept list shows those that are left\n",
					discarded, len(logs), broker)
				return fmt.Errorf("broker %d: %w", broker, err)
			}
			discarded += len(ids)
		}
	}
	return nil
}
