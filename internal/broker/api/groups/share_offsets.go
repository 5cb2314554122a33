// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
)

// This file changes the offsets of a share group, in three steps. The group records its intent, the
// share coordinators change the state, and the group records the outcome.

// outcomeTimeout limits the wait for the group to record the outcome. That step is taken even if
// the client has disconnected, because the group accepts no other change until then.
const outcomeTimeout = 5 * time.Second

// ChangeState runs a change that a group has begun, and reports the outcomes to the group.
func (g *ShareGroups) ChangeState(ctx context.Context, change *sharegroup.StateChange) ([]share.Outcome, error) {
	if len(change.Ops) == 0 {
		return nil, nil
	}
	w := api.StopwatchOf(ctx)
	w.Pause()
	ops := change.Ops
	if !change.IsReset() {
		ops = g.withLogStarts(ctx, ops)
	}
	outcomes := g.State(ctx, ops)
	w.Resume()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), outcomeTimeout)
	defer cancel()
	_, err := g.decide(ctx, change.Group, false, func(sg *sharegroup.Group, now time.Time) coord.Result {
		return sg.StateChanged(now, change, outcomes)
	})
	return outcomes, err
}

// checkChange is like check, but uses the message that Kafka returns to requests that change
// offsets.
func (g *ShareGroups) checkChange(id string) error {
	if g.Enabled() && id == "" {
		return apierror.New(kerr.InvalidGroupID, "The group id is invalid.")
	}
	return g.check(id)
}

func (g *ShareGroups) alterOffsets(ctx context.Context, _ *api.Call, req *kmsg.AlterShareGroupOffsetsRequest) (kmsg.Response, error) {
	if err := g.checkChange(req.GroupID); err != nil {
		return nil, err
	}
	resp, img := kmsg.NewPtrAlterShareGroupOffsetsResponse(), g.Image()
	var offsets []sharegroup.StartOffset
	var answers []*kmsg.AlterShareGroupOffsetsResponseTopicPartition // one for each element of offsets
	seen := api.SeenSet[topicPartition]{}
	for _, t := range req.Topics {
		rt := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic, TopicID: topicIDIn(img, t.Topic)}
		rt.Partitions = make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			rp := &rt.Partitions[i]
			rp.Partition = p.Partition
			switch {
			case img.Partition(t.Topic, p.Partition) == nil:
				rp.ErrorCode, rp.ErrorMessage = kerr.UnknownTopicOrPartition.Code, &kerr.UnknownTopicOrPartition.Description
			case !seen.Add(topicPartition{t.Topic, p.Partition}):
				return nil, apierror.New(kerr.InvalidRequest, "Partition %s-%d is in the request twice.", t.Topic, p.Partition)
			default:
				offsets = append(offsets, sharegroup.StartOffset{Topic: rt.TopicID, Partition: p.Partition, Offset: p.StartOffset})
				answers = append(answers, rp)
			}
		}
		resp.Topics = append(resp.Topics, rt)
	}
	change, err := g.decide(ctx, req.GroupID, true, func(sg *sharegroup.Group, now time.Time) coord.Result {
		return sg.ResetState(now, offsets)
	})
	if err != nil {
		return nil, err
	}
	outcomes, err := g.ChangeState(ctx, change.(*sharegroup.StateChange))
	for i, o := range outcomes {
		answers[i].ErrorCode, answers[i].ErrorMessage = apierror.Answer(o.Err)
	}
	return resp, err
}

func (g *ShareGroups) deleteOffsets(ctx context.Context, _ *api.Call, req *kmsg.DeleteShareGroupOffsetsRequest) (kmsg.Response, error) {
	if err := g.checkChange(req.GroupID); err != nil {
		return nil, err
	}
	resp, img := kmsg.NewPtrDeleteShareGroupOffsetsResponse(), g.Image()
	chosen := map[meta.UUID]bool{}
	for _, t := range req.Topics {
		chosen[topicIDIn(img, t.Topic)] = true
	}
	deleted, err := g.deleteState(ctx, req.GroupID, func(topic meta.UUID) bool { return chosen[topic] })
	if err != nil {
		return nil, err
	}
	for _, t := range req.Topics {
		rt, id := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: t.Topic}, topicIDIn(img, t.Topic)
		switch err, had := deleted[id]; {
		case had:
			rt.TopicID = id
			rt.ErrorCode, rt.ErrorMessage = apierror.Answer(err)
		case id == meta.UUID{}:
			rt.ErrorCode, rt.ErrorMessage = kerr.UnknownTopicOrPartition.Code, &kerr.UnknownTopicOrPartition.Description
		default:
			rt.ErrorCode, rt.ErrorMessage = kerr.UnknownTopicOrPartition.Code, kmsg.StringPtr("There is no offset information to delete.")
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

// deleteState deletes the group's state for the chosen topics. It returns the outcome for each
// chosen topic for which the group had state.
func (g *ShareGroups) deleteState(ctx context.Context, id string, chosen func(meta.UUID) bool) (map[meta.UUID]error, error) {
	reply, err := g.decide(ctx, id, false, func(sg *sharegroup.Group, now time.Time) coord.Result { return sg.DeleteState(now, chosen) })
	if err != nil {
		return nil, err
	}
	change := reply.(*sharegroup.StateChange)
	outcomes, err := g.ChangeState(ctx, change)
	byTopic := map[meta.UUID]error{}
	for i, o := range outcomes {
		topic := change.Ops[i].Key.Topic
		byTopic[topic] = cmp.Or(byTopic[topic], o.Err)
	}
	return byTopic, err
}

// DeleteAllState deletes the state of a share group at the share coordinators, before the group
// itself is deleted. It does nothing for a group of another type.
func (g *ShareGroups) DeleteAllState(ctx context.Context, id string) error {
	byTopic, err := g.deleteState(ctx, id, func(meta.UUID) bool { return true })
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, failed := range byTopic {
		// The state of a deleted topic has been deleted together with the topic.
		if failed != nil && !errors.Is(failed, kerr.UnknownTopicOrPartition) {
			return failed
		}
	}
	return nil
}

// topicIDIn returns the id of a topic, or zero if the topic does not exist.
func topicIDIn(img *meta.Image, name string) meta.UUID {
	if t := img.Topic(name); t != nil {
		return t.ID
	}
	return meta.UUID{}
}
