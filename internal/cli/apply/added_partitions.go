// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"

	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
	"gregor/internal/client/usage"
)

// warnOfSkips names the groups that can skip records of the partitions that the plan adds.
func (a *applier) warnOfSkips(ctx context.Context, p plan.Plan) {
	if len(p.Grow) == 0 {
		return
	}

	var topics []string
	for _, t := range p.Grow {
		topics = append(topics, t.Name)
	}
	warnings := usage.SkipWarnings(ctx, a.client, topics...)
	for _, topic := range topics {
		if warning := warnings[topic]; warning != "" {
			fmt.Fprintf(a.Env.Err, "warning: The plan adds partitions to %s. %s\n", topic, command.EscapeControls(warning))
		}
	}
}
