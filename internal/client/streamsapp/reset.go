// SPDX-License-Identifier: Apache-2.0

package streamsapp

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// Deletable returns those of an application's declared internal topics that a reset deletes. Java may use an
// input topic as a changelog, and a member may declare any topic as one.
func Deletable(id string, declared, input []string) []string {
	return slices.DeleteFunc(append([]string{}, declared...), func(topic string) bool {
		return slices.Contains(input, topic) || !NamedAsInternal(topic, id)
	})
}

// Reset is Rewind, after which an application may also start with another topology.
func Reset(
	ctx context.Context, adm *kadm.Client, id string, streamsGroup bool, offsets map[client.TopicPartition]int64, internal []string,
) error {
	incomplete := func(err error) error {
		return fmt.Errorf("the reset is incomplete; repeat it before %s starts: %w", id, err)
	}
	if err := Rewind(ctx, adm, id, offsets, internal); errors.Is(err, admin.ErrProtected) {
		return fmt.Errorf("nothing is reset, because %w", err)
	} else if err != nil {
		return incomplete(err)
	}
	if !streamsGroup {
		return nil
	}

	// Only deleting the group removes its topology. That also deletes the offsets, which are therefore committed again.
	// A second run would not find the application between these requests, so an interruption does not stop there.
	ctx, cancel := client.Uninterrupted(ctx)
	defer cancel()
	deleted, err := adm.DeleteGroup(ctx, id)
	if err != nil {
		return incomplete(err)
	}
	if deleted.Err != nil {
		return incomplete(deleted.Err)
	}
	if err := Rewind(ctx, adm, id, offsets, nil); err != nil {
		return fmt.Errorf("%s is reset but has no offsets; set them with `gregor group seek`: %w", id, err)
	}
	return nil
}

// Rewind commits offsets and then deletes internal topics. The broker refuses the offsets if a member has
// joined; nothing is deleted then. A protected topic refuses both, because old state would be applied to rewound input.
func Rewind(ctx context.Context, adm *kadm.Client, id string, offsets map[client.TopicPartition]int64, internal []string) error {
	if err := admin.CheckUnprotected(ctx, adm, internal...); err != nil {
		return err
	}
	if len(offsets) > 0 {
		commit := kadm.Offsets{}
		for tp, at := range offsets {
			commit.AddOffset(tp.Topic, tp.Partition, at, -1)
		}
		if err := adm.CommitAllOffsets(ctx, id, commit); err != nil {
			return client.WithMessage(err, nil)
		}
	}
	return DeleteTopics(ctx, adm, internal)
}

// DeleteTopics deletes those of the topics that exist.
func DeleteTopics(ctx context.Context, adm *kadm.Client, topics []string) error {
	deleted, err := adm.DeleteTopics(ctx, admin.SortedSet(topics)...)
	for _, d := range deleted.Sorted() {
		if d.Err != nil && !errors.Is(d.Err, kerr.UnknownTopicOrPartition) {
			err = errors.Join(err, fmt.Errorf("deleting topic %s: %w", d.Topic, client.WithMessage(d.Err, &d.ErrMessage)))
		}
	}
	return err
}
