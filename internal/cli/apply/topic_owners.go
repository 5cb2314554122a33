// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
	"gregor/internal/client/topicowner"
)

// warnOfOwners names the services and applications whose topics the plan grows, deletes or shortens.
func (a *applier) warnOfOwners(ctx context.Context, p plan.Plan) {
	var growing, losing []string
	for _, t := range p.Grow {
		growing = append(growing, t.Name)
	}
	for _, c := range p.Changes {
		if c.Kind == "topic" && (c.LosesData || c.Action == plan.Delete) {
			losing = append(losing, c.Name)
		}
	}
	if len(growing)+len(losing) == 0 {
		return
	}

	owners := topicowner.Read(ctx, a.client, slices.Concat(growing, losing)...)
	warn := func(harm string) {
		if harm != "" {
			fmt.Fprintln(a.Env.Err, "warning:", command.EscapeControls(harm))
		}
	}
	for _, topic := range growing {
		warn(owners[topic].HarmOfGrowing(topic))
	}
	for _, topic := range losing {
		warn(owners[topic].HarmOfLoss(topic))
	}
}
