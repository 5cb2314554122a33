// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client/keepoffsets"
	"gregor/internal/client/topics"
)

// sinkOffsets are the committed offsets of a sink's consumer group.
type sinkOffsets struct {
	admin     *kadm.Client
	group     string
	committed kadm.OffsetResponses
}

func loadSinkOffsets(ctx context.Context, c *configured) (connectorOffsets, error) {
	id := "connector-worker-adminclient-" + c.name()
	consumer := c.clientConfig(roleConsumer, id)
	cl, err := c.clientLike(roleAdmin, consumer, id).open(ctx)
	if err != nil {
		return nil, err
	}
	o := sinkOffsets{admin: kadm.NewClient(cl), group: strings.TrimSpace(consumer.properties["group.id"])}
	o.committed, err = fetchOffsets(ctx, cl, o.group)
	return o, err
}

// KeepOffsets calls keepoffsets.Ask for a sink's group. It logs in as the sink's consumer, which has the right for that.
func (rt *Runtime) KeepOffsets(ctx context.Context, name string, properties map[string]string) (interval time.Duration, err error) {
	err = rt.withConnector(ctx, name, properties, func(ctx context.Context, c *configured) error {
		consumer := c.clientConfig(roleConsumer, "connector-offset-keeper-"+name)
		consumer.warnings = io.Discard // The sink's tasks log them.
		group, err := SinkGroup(consumer.properties)
		if err != nil {
			return err
		}
		cl, err := consumer.withoutRole().open(ctx)
		if err != nil {
			return err
		}
		interval, err = keepoffsets.Ask(ctx, cl, group)
		return err
	})
	return interval, err
}

// SinkGroup returns the group in the properties of a sink's consumer.
func SinkGroup(consumer map[string]string) (string, error) {
	group := strings.TrimSpace(consumer["group.id"])
	if group == "" || strings.Contains(group, "${") {
		return "", errors.New("the worker cannot resolve the consumer's group.id")
	}
	return group, nil
}

func fetchOffsets(ctx context.Context, cl *kgo.Client, group string) (committed kadm.OffsetResponses, err error) {
	err = topics.Settle(ctx, func() (err error) {
		if committed, err = kadm.NewClient(cl).FetchOffsets(kadm.RequireStable(ctx), group); errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return cmp.Or(err, committed.Error())
	})
	return committed, err
}

func (o sinkOffsets) Positions() ([]connect.Position, error) {
	positions := o.Deletions()
	for i, committed := range o.committed.Sorted() {
		positions[i].Offset = map[string]any{"kafka_offset": committed.At}
	}
	return positions, nil
}

func (o sinkOffsets) Deletions() (positions []connect.Position) {
	for _, c := range o.committed.Sorted() {
		positions = append(positions, connect.Position{
			Partition: map[string]any{"kafka_topic": c.Topic, "kafka_partition": int64(c.Partition)},
		})
	}
	return positions
}

func (o sinkOffsets) alter(ctx context.Context, positions []connect.Position) error {
	var set kadm.Offsets
	var deleted kadm.TopicsSet
	for _, p := range positions {
		topic, _ := p.Partition["kafka_topic"].(string)
		partition, err := strconv.ParseUint(fmt.Sprint(p.Partition["kafka_partition"]), 10, 31)
		if err != nil || topic == "" {
			return fmt.Errorf("%w: a sink's partition needs a kafka_topic and a kafka_partition from 0 upwards", ErrInvalidOffsets)
		}
		if p.Offset == nil {
			if _, ok := o.committed.Lookup(topic, int32(partition)); ok {
				deleted.Add(topic, int32(partition))
			}
			continue
		}
		offset, err := strconv.ParseUint(fmt.Sprint(p.Offset["kafka_offset"]), 10, 63)
		if err != nil {
			return fmt.Errorf("%w: a sink's offset must be null or have a kafka_offset from 0 upwards", ErrInvalidOffsets)
		}
		set.AddOffset(topic, int32(partition), int64(offset), -1)
	}
	switch err := o.apply(ctx, set, deleted); {
	case errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.GroupSubscribedToTopic):
		return fmt.Errorf("group %s still has members; try again when the connector's tasks have stopped: %w", o.group, err)
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return fmt.Errorf("%w: %w", ErrInvalidOffsets, err)
	default:
		return err
	}
}

func (o sinkOffsets) apply(ctx context.Context, set kadm.Offsets, deleted kadm.TopicsSet) (err error) {
	if len(set) > 0 {
		err = o.admin.CommitAllOffsets(ctx, o.group, set)
	}
	if err != nil || len(deleted) == 0 {
		return err
	}
	results, err := o.admin.DeleteOffsets(ctx, o.group, deleted)
	return cmp.Or(err, results.Error())
}
