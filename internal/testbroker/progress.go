// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"fmt"
	"strings"

	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// Progress is the state of some groups together.
type Progress struct {
	Members int
	// IsRebalancing tells that a group with members has yet to settle.
	IsRebalancing bool
	// LacksStart tells that a share group has no start offset for one of its partitions, and would miss a record written now.
	LacksStart bool
	// Unread says what the groups have yet to commit of the topics that they read.
	Unread []string
}

// Progress describes those of the groups that exist, without waiting for any state.
func (c *Cluster) Progress(ctx context.Context, ids []string) (p Progress, _ error) {
	err := c.until(ctx, "the state of the groups", func(ctx context.Context, cl *helperClient) error {
		p = Progress{}
		for _, id := range ids {
			g, err := admin.GroupWithLag(ctx, cl.Client, id)
			if err != nil {
				return err
			}
			if err := p.include(ctx, cl, g); err != nil {
				return err
			}
		}
		return nil
	})
	return p, err
}

func (p *Progress) include(ctx context.Context, cl *helperClient, g *admin.Group) error {
	p.Members += len(g.Members)
	p.IsRebalancing = p.IsRebalancing || admin.Rebalancing(g.State)
	var filled []string
	for _, partition := range g.Partitions {
		if partition.End < 0 { // A slow broker must not look like a slow application.
			return saw("the leader of %s-%d does not respond", partition.Topic, partition.Partition)
		}
		p.LacksStart = p.LacksStart || (g.Type == admin.ShareGroup && partition.Committed < 0)
		if partition.End != 0 {
			filled = append(filled, partition.Topic)
		}
	}

	for _, topic := range admin.SortedSet(filled) {
		unread, err := cl.unread(ctx, g, topic)
		if err != nil {
			return err
		}
		if len(unread) > 0 {
			p.Unread = append(p.Unread, fmt.Sprintf("group %s has not finished topic %s: %s", g.ID, topic, strings.Join(unread, "; ")))
		}
	}
	return nil
}

// AbortTransactions ends all open transactions as their timeouts would, and returns when none hides records from read_committed.
// It fences the producers, so it is for an application that has ended.
func (c *Cluster) AbortTransactions(ctx context.Context) error {
	return c.until(ctx, "the open transactions to end", func(ctx context.Context, cl *helperClient) error {
		open, err := cl.admin.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"})
		if err != nil || len(open) == 0 {
			return err
		}
		for _, id := range open.TransactionalIDs() {
			if err := client.FenceProducer(ctx, cl.Client, id); err != nil {
				return err
			}
		}
		return saw("the transactions %q are open", open.TransactionalIDs())
	})
}
