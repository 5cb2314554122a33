// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// shownBroker is a row of gregor cluster show.
type shownBroker struct {
	ID           int32   `json:"id"`
	Address      string  `json:"address"`
	Rack         *string `json:"rack"`
	Controller   bool    `json:"controller"`
	Leaders      int     `json:"leaders"`
	Replicas     int     `json:"replicas"`
	Bytes        int64   `json:"bytes"`
	BytesUnknown bool    `json:"bytes_unknown,omitempty"`
}

func newClusterShow(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "show the cluster's id, brokers, active controller, leaders and disk use", Args: cobra.NoArgs,
		Example: "  gregor cluster show\n  gregor cluster show -b broker1:9092 --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error { return showCluster(ctx, c, cl) })
		},
	}
}

func showCluster(ctx context.Context, c *command.Connection, cl *kgo.Client) error {
	a := kadm.NewClient(cl)
	meta, err := a.Metadata(ctx)
	if err != nil {
		return err
	}
	quorum, err := admin.AskQuorum(ctx, cl)
	controller, note := activeController(meta, quorum, err)
	dirs, _ := a.DescribeAllLogDirs(ctx, nil) // The size of a broker that does not answer is shown as unknown.

	list := []shownBroker{}
	rows := [][]any{}
	for _, b := range meta.Brokers {
		r := describeBroker(b, meta.Topics, dirs[b.NodeID])
		r.Controller = b.NodeID == controller
		role, size := "", bytesize.Text(r.Bytes)
		if r.Controller {
			role = "controller"
		}
		if r.BytesUnknown {
			size = "-"
		}
		list = append(list, r)
		rows = append(rows, []any{r.ID, r.Address, role, r.Leaders, r.Replicas, size})
	}

	if !c.JSON {
		fmt.Fprintf(c.Env.Out, "cluster %s\n\n", meta.Cluster)
	}
	header := []string{"id", "address", "role", "leaders", "replicas", "on disk"}
	err = c.PrintTable(map[string]any{"cluster": meta.Cluster, "controller": controller, "brokers": list}, header, rows)
	if note != "" {
		fmt.Fprintln(c.Env.Err, note)
	}
	return err
}

// activeController returns -1 if there is none or it is unknown, and a note if no broker of the table is the controller.
//
// The controller in Metadata is any broker that forwards requests. Only in a cluster without a quorum is it the real one.
func activeController(meta kadm.Metadata, quorum admin.Quorum, quorumErr error) (id int32, note string) {
	switch {
	case admin.IsUnsupported(quorumErr):
		return meta.Controller, ""
	case errors.Is(quorumErr, admin.ErrNoController):
		return -1, "no active controller has answered (see gregor cluster status)"
	case quorumErr != nil:
		return -1, "the active controller is unknown, because the quorum cannot be described: " + client.ErrorText(quorumErr)
	case !slices.Contains(meta.Brokers.NodeIDs(), quorum.LeaderID):
		return quorum.LeaderID, fmt.Sprintf("the active controller is node %d, which is not one of these brokers", quorum.LeaderID)
	}
	return quorum.LeaderID, ""
}

func describeBroker(b kadm.BrokerDetail, topics kadm.TopicDetails, dirs kadm.DescribedLogDirs) shownBroker {
	r := shownBroker{ID: b.NodeID, Address: fmt.Sprintf("%s:%d", b.Host, b.Port), Rack: b.Rack, BytesUnknown: len(dirs) == 0}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Leader == b.NodeID {
			r.Leaders++
		}
		if slices.Contains(p.Replicas, b.NodeID) {
			r.Replicas++
		}
	})
	for _, d := range dirs {
		r.Bytes += d.Size()
	}
	return r
}
