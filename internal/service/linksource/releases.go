// SPDX-License-Identifier: Apache-2.0

package linksource

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/link/plan"
)

// The first versions of requests that have what a link uses. This file makes up for what earlier releases of Kafka lack.
const (
	metadataWithoutCreation = 4  // Kafka 0.11
	metadataOfKafka4        = 13 // Groups have settings from this release on.
	logDirsWithTags         = 2  // Kafka 2.6
)

var errTooOld = errors.New("the source is older than Kafka 0.11. Upgrade it first")

// wireEpoch returns the leader epoch that a request states.
func wireEpoch(p plan.Position) int32 {
	if plan.IsNameID(p.TopicID) {
		return -1
	}
	return p.LeaderEpoch
}

// noLimit is the value of a limit for timestamps that accepts all.
const noLimit = "9223372036854775807"

// translateTimestampLimits states the limits that the source applies with today's settings. Kafka had one limit for
// both directions, which from 3.6 to 3.9 applies where the newer setting is unlimited. Since 4.0 the default refuses
// timestamps that are an hour ahead, so a source without any limit must be stated too.
func translateTimestampLimits(values map[string]plan.SourceValue) {
	const both = "message.timestamp.difference.max.ms"
	old, found := values[both]
	if !found {
		old.Text = noLimit
	}
	delete(values, both)

	for _, key := range []string{"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"} {
		if value, ok := values[key]; !ok || found && value.Text == noLimit {
			values[key] = old
		}
	}
}

// addGroupStates completes the list of a source that lists no states. A group whose state stays unknown counts as one
// with members.
func addGroupStates(ctx context.Context, c kmsg.Requestor, listed []kmsg.ListGroupsResponseGroup, wanted func(id string) bool) {
	var ids []string
	for _, g := range listed {
		if g.GroupState == "" && wanted(g.Group) {
			ids = append(ids, g.Group)
		}
	}

	states := map[string]string{}
	for some := range slices.Chunk(ids, groupsAtOnce) {
		// With an error the answer still has the groups of the other coordinators.
		resp, _ := (&kmsg.DescribeGroupsRequest{Groups: some}).RequestWith(ctx, c)
		if resp == nil {
			continue
		}
		for _, g := range resp.Groups {
			if kerr.ErrorForCode(g.ErrorCode) == nil {
				states[g.Group] = g.State
			}
		}
	}
	for i := range listed {
		if state, ok := states[listed[i].Group]; ok {
			listed[i].GroupState = state
		}
	}
}
