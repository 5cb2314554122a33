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
