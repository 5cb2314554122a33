// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
)

// StartsAddedPartitions tells whether the groups of a topic read the partitions that are added to it from their start. Any broker
// can coordinate a group, so every running broker must confirm it. The brokers of Apache Kafka do not.
func StartsAddedPartitions(ctx context.Context, cl *kgo.Client) (bool, error) {
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter = []string{"Dead"} // A broker that ignores the tag then lists no groups.
	req.UnknownTags.Set(extension.TagAddedPartitions, nil)

	answers := cl.RequestSharded(ctx, req)
	for _, answer := range answers {
		if answer.Err != nil {
			return false, fmt.Errorf("asking the brokers where groups begin in added partitions: %w", answer.Err)
		}
		if !extension.Has(&answer.Resp.(*kmsg.ListGroupsResponse).UnknownTags, extension.TagAddedPartitions) {
			return false, nil
		}
	}
	return len(answers) > 0, nil
}
