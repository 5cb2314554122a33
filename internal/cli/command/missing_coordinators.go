// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/base/plural"
)

// NoteMissingCoordinators warns that a list is incomplete. Each broker lists what it coordinates without an error, so only the
// coordinators' topic shows that a part is missing. A user who may not describe that topic gets no warning.
func (c *Connection) NoteMissingCoordinators(ctx context.Context, a *kadm.Client, topic InternalTopic) {
	topics, err := a.ListTopicsWithInternal(ctx, topic.name)
	if err != nil {
		return
	}

	missing := 0
	for _, p := range topics[topic.name].Partitions {
		if p.Leader < 0 {
			missing++
		}
	}
	if missing > 0 {
		fmt.Fprintf(c.Env.Err, "the list may be incomplete: in %s, %s no leader (see gregor cluster status)\n",
			topic.name, plural.Phrase(missing, "partition has", "partitions have"))
	}
}
