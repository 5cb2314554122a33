// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"math"

	"gregor/internal/testbroker"
)

// someNodes is the field of the commands for one node or for all.
type someNodes struct {
	Node *int32 `json:"node"`
}

// onNodes calls do for one node or for all, at the same time.
func (c call) onNodes(id *int32, do func(*testbroker.Node) error) (result, error) {
	nodes, err := c.NodeOrAll(id)
	if err != nil {
		return nil, err
	}
	return none{}, testbroker.Each(nodes, do)
}

// infallible adapts a method of a node to onNodes.
func infallible(do func(*testbroker.Node)) func(*testbroker.Node) error {
	return func(n *testbroker.Node) error {
		do(n)
		return nil
	}
}

type kill someNodes

func (a *kill) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, infallible((*testbroker.Node).Kill))
}

type cutPower someNodes

func (a *cutPower) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, (*testbroker.Node).CutPower)
}

type restart someNodes

func (a *restart) run(ctx context.Context, c call) (result, error) {
	nodes, err := c.NodeOrAll(a.Node)
	if err != nil {
		return nil, err
	}
	return none{}, c.Restart(ctx, nodes)
}

type fillDisk someNodes

func (a *fillDisk) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, infallible((*testbroker.Node).FillDisk))
}

type freeDisk someNodes

func (a *freeDisk) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, infallible((*testbroker.Node).FreeDisk))
}

type pause struct {
	Node *int32 `json:"node" required:""`
}

func (a *pause) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, (*testbroker.Node).Pause)
}

type resume someNodes

func (a *resume) run(_ context.Context, c call) (result, error) {
	return c.onNodes(a.Node, infallible((*testbroker.Node).Resume))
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
