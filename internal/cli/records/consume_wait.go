// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/cli/command"
	"gregor/internal/client"
)

// explainWait says why no record has arrived for the time silent, once for each reason.
func (c *consumer) explainWait(ctx context.Context, silent time.Duration) {
	if silent < command.NoticeDelay {
		return
	}
	reason := c.waitReason()
	if reason == "" || reason == c.waited {
		return
	}
	c.waited = reason
	if _, assigned := c.at.Held(); c.group != "" && !assigned {
		if cause := c.UncreatableTopics(ctx, command.OffsetsTopic); cause != "" {
			reason = "waiting for the coordinator of group " + c.group + ". " + cause
		}
	}
	fmt.Fprintln(c.Env.Err, reason)
}

// waitReason returns "" for a consumer that follows its topics and does not print to a terminal.
func (c *consumer) waitReason() string {
	at, assigned := c.at.Held()
	switch {
	case c.group != "" && !assigned:
		return fmt.Sprintf("waiting for group %s to assign partitions (see gregor group show %[1]s)", c.group)
	case c.group != "" && len(at) == 0:
		return fmt.Sprintf("waiting for a partition: group %s has assigned none to this member", c.group)
	case c.follow && c.Env.Terminal && c.n == 0:
		return "waiting for new records; Ctrl-C stops"
	}
	unread := map[client.TopicPartition]bool{}
	for topic, partitions := range at {
		for partition, offset := range partitions {
			if offset < c.ends[topic][partition] && !c.follow {
				unread[client.TopicPartition{Topic: topic, Partition: partition}] = true
			}
		}
	}
	if len(unread) == 0 {
		return ""
	}
	return fmt.Sprintf("waiting for the leader of %s to send its records (see gregor cluster status)", client.SortedPartitions(unread)[0])
}

// explainShareStart comes first, because without its topics a share group's first requests only time out.
func (c *consumer) explainShareStart(ctx context.Context) {
	if cause := c.UncreatableTopics(ctx, command.OffsetsTopic, command.ShareStateTopic); cause != "" {
		fmt.Fprintf(c.Env.Err, "waiting for the coordinators of share group %s. %s\n", c.group, cause)
	}
}

// explainShareWait is explainWait for a share group.
func (c *consumer) explainShareWait(silent time.Duration) {
	if silent < command.NoticeDelay || c.waited != "" || (c.follow && (!c.Env.Terminal || c.n > 0)) {
		return
	}
	c.waited = fmt.Sprintf("waiting for records from share group %s (see gregor group show %[1]s)", c.group)
	fmt.Fprintln(c.Env.Err, c.waited)
}
