// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/connect/mirror/internal/offsets"
	"gregor/internal/service/connect/kafkaclient"
)

// commitGroups moves groups forward in the target. Its coordinators refuse that while a group has members.
func (t *checkpointTask) commitGroups(ctx context.Context, all []translated) error {
	if len(all) == 0 {
		return nil
	}
	byGroup := map[string][]translated{}
	copies := map[string]bool{}
	for _, x := range all {
		byGroup[x.group] = append(byGroup[x.group], x)
		copies[x.Topic] = true
	}
	logs, err := t.target.listBounds(ctx, slices.Collect(maps.Keys(copies)))
	if err != nil {
		return t.target.explain(err, "find the offsets of the copied topics", "Describe on them")
	}
	groups := slices.Sorted(maps.Keys(byGroup))
	current, unread := t.target.committedOffsets(ctx, groups)
	errs := []error{unread, logs.denial}
	for _, group := range groups {
		if committed, ok := current[group]; ok {
			errs = append(errs, t.commitGroup(ctx, group, advances(byGroup[group], committed, logs)))
		}
	}
	return firstOf(errs)
}

// bounds are the first and the next offsets of partitions.
type bounds struct {
	starts, ends kadm.ListedOffsets
	denial       error // This is why a topic is missing, unless it does not exist.
}

func (k *cluster) listBounds(ctx context.Context, topics []string) (b bounds, err error) {
	details, err := k.lookUp(ctx, topics)
	if err != nil {
		return b, err
	}
	for _, detail := range details.Sorted() {
		if kafkaclient.IsDenial(detail.Err) {
			b.denial = k.explain(detail.Err, "find the offsets of topic "+detail.Topic, "Describe on the topic")
		}
	}

	topics = namesWithoutError(details)
	if len(topics) == 0 {
		return b, nil
	}
	if b.starts, err = k.admin.ListStartOffsets(ctx, topics...); err != nil {
		return b, err
	}
	b.ends, err = k.admin.ListEndOffsets(ctx, topics...)
	return b, err
}

// advances returns the offsets that are ahead of those that a group has in the target.
//
// Differs from Kafka: an offset that cannot be translated becomes the start of the copy. Without one the group would
// follow auto.offset.reset, and by default skip everything.
func advances(all []translated, committed kadm.OffsetResponses, logs bounds) (advanced kadm.Offsets) {
	for _, x := range all {
		start, hasStart := logs.starts.Lookup(x.Topic, x.Partition)
		end, hasEnd := logs.ends.Lookup(x.Topic, x.Partition)
		if !hasStart || !hasEnd || start.Err != nil || end.Err != nil {
			continue
		}
		offset := max(x.Offset, start.Offset)
		if offset > end.Offset { // The offset syncs are those of an earlier topic of this name.
			offset = start.Offset
		}
		if now, ok := committed.Lookup(x.Topic, x.Partition); !ok || now.At < offset {
			advanced.Add(kadm.Offset{
				Topic: x.Topic, Partition: x.Partition, At: offset, LeaderEpoch: offsets.NoEpoch, Metadata: x.upstream.Metadata,
			})
		}
	}
	return advanced
}

func (t *checkpointTask) commitGroup(ctx context.Context, group string, advanced kadm.Offsets) error {
	if len(advanced) == 0 {
		return nil
	}
	results, err := t.target.admin.CommitOffsets(ctx, group, advanced)
	if err == nil {
		err = results.Error()
	}
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.RebalanceInProgress) {
		t.task.Count("commits_left_to_members", 1)
		return nil
	}
	return t.target.explain(err, "commit the offsets of group "+group, "Read on the group and on its topics")
}
