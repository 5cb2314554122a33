// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"math"
)

type waitForGroup struct {
	Group   string `json:"group" required:""`
	Members *int   `json:"members"`
}

func (a *waitForGroup) run(ctx context.Context, c call) (result, error) {
	members, err := within("members", a.Members, 1, 1, math.MaxInt)
	if err != nil {
		return nil, err
	}
	return none{}, c.WaitForGroup(ctx, a.Group, members)
}

type waitUntilConsumed struct {
	Group string `json:"group" required:""`
	Topic string `json:"topic" required:""`
}

func (a *waitUntilConsumed) run(ctx context.Context, c call) (result, error) {
	return none{}, c.WaitUntilConsumed(ctx, a.Group, a.Topic)
}

type groupOffsets struct {
	Group string `json:"group" required:""`
}

type offsetsResult struct {
	none
	Offsets []groupOffset `json:"offsets"`
}

type groupOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed *int64 `json:"committed"`
	End       int64  `json:"end"`
	Lag       *int64 `json:"lag"`
}

func (a *groupOffsets) run(ctx context.Context, c call) (result, error) {
	offsets, err := c.Offsets(ctx, a.Group)
	r := offsetsResult{Offsets: make([]groupOffset, len(offsets))}
	for i, o := range offsets {
		r.Offsets[i] = groupOffset{Topic: o.Topic, Partition: o.Partition, Committed: orNull(o.Committed), End: o.End, Lag: orNull(o.Lag)}
	}
	return r, err
}

func orNull(n int64) *int64 {
	if n < 0 {
		return nil
	}
	return &n
}

type expel struct {
	Group string `json:"group" required:""`
}

type expelResult struct {
	none
	Members int `json:"members"`
}

func (a *expel) run(ctx context.Context, c call) (result, error) {
	members, err := c.Expel(ctx, a.Group)
	return expelResult{Members: members}, err
}
