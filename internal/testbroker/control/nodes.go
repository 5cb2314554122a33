// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"math"
	"slices"

	"gregor/internal/testbroker"
)

// someNodes is the field of the commands for one node or for all.
type someNodes struct {
	Node *int32 `json:"node"`
}

func (c call) nodes(id *int32) ([]*testbroker.Node, error) {
	if id == nil {
		return c.Nodes(), nil
	}
	n, err := c.Node(*id)
	return []*testbroker.Node{n}, err
}

// onNodes calls do for one node or for all, at the same time.
func (c call) onNodes(id *int32, do func(*testbroker.Node) error) (result, error) {
	nodes, err := c.nodes(id)
	if err != nil {
		return nil, err
	}
	return none{}, testbroker.Each(nodes, do)
}

type kill someNodes

func (a *kill) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, func(n *testbroker.Node) error {
		n.Kill()
		n.Resume() // The next process is not the one that was paused.
		return nil
	})
}

type cutPower someNodes

func (a *cutPower) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, func(n *testbroker.Node) error {
		defer n.Resume()
		return n.CutPower()
	})
}

type restart someNodes

func (a *restart) run(ctx context.Context, c call) (result, error) {
	nodes, err := c.nodes(a.Node)
	if err != nil {
		return nil, err
	}
	if down := slices.DeleteFunc(slices.Clone(nodes), (*testbroker.Node).Running); len(down) > 0 {
		nodes = down
	}

	err = testbroker.Each(nodes, func(n *testbroker.Node) error {
		n.Resume()
		return n.Stop()
	})
	if err != nil {
		return nil, err
	}
	if err := c.StartNodes(ctx, nodes); err != nil {
		return nil, err
	}
	return none{}, c.AwaitReachable(ctx)
}

type fillDisk someNodes

func (a *fillDisk) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, func(n *testbroker.Node) error {
		n.FillDisk()
		return nil
	})
}

type freeDisk someNodes

func (a *freeDisk) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, func(n *testbroker.Node) error {
		n.FreeDisk()
		return nil
	})
}

type pause struct {
	Node *int32 `json:"node" required:""`
}

func (a *pause) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, (*testbroker.Node).Pause)
}

type resume someNodes

func (a *resume) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, func(n *testbroker.Node) error {
		n.Resume()
		return nil
	})
}

type leaderResult struct {
	none
	Node int32 `json:"node"`
}

func resultOfLeader(n *testbroker.Node, err error) (result, error) {
	if err != nil {
		return nil, err
	}
	return leaderResult{Node: n.ID()}, nil
}

type leader struct {
	Topic     string `json:"topic" required:""`
	Partition int32  `json:"partition"`
}

func (a *leader) run(ctx context.Context, c call) (result, error) {
	if _, err := within("partition", &a.Partition, 0, 0, math.MaxInt32); err != nil {
		return nil, err
	}
	return resultOfLeader(c.Leader(ctx, a.Topic, a.Partition, (*testbroker.Node).Reachable))
}

type moveLeader struct {
	Topic     string `json:"topic" required:""`
	Partition int32  `json:"partition"`
	Node      *int32 `json:"node"`
}

func (a *moveLeader) run(ctx context.Context, c call) (result, error) {
	target, err := within("node", a.Node, 0, 1, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	return resultOfLeader(c.MoveLeader(ctx, a.Topic, a.Partition, target))
}
