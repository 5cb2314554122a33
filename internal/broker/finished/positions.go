// SPDX-License-Identifier: Apache-2.0

package finished

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/internaltopic"
)

// A round asks the group coordinator of each group once, for all partitions. That coordinator refuses OffsetFetch for a share group,
// and only then does the round ask the share coordinators, once for each broker. So the state that a deleted share group may have
// left never counts for a later group of its name.
//
// Both requests name topics by their ids, so a topic that is created again does not inherit a position. Neither is repeated
// within a round.

// offsetFetchVersion is the first version with topic ids.
const offsetFetchVersion = 10

// position is how far a group has come in a partition.
type position struct {
	offset int64
	// epoch is the leader epoch of the record before offset. It is negative if the group has not stored it.
	epoch int32
	// why is empty if the position is known. problem is the error of activity.PositionUnanswered.
	why     activity.UnknownPosition
	problem error
}

func storedPosition(offset int64, epoch int32, err error) position {
	switch {
	case err != nil:
		return failedPosition(err)
	case offset < 0:
		return position{why: activity.PositionMissing}
	}
	return position{offset: offset, epoch: epoch}
}

func failedPosition(err error) position {
	switch apierror.Kind(err) {
	case kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed:
		return position{why: activity.PositionDenied}
	}
	return position{why: activity.PositionUnanswered, problem: err}
}

var errLeftOut = errors.New("the coordinator's answer lacks the partition")

// question is one request for the holders of one group.
type question struct {
	group   string
	holders []*holder
	// isOfShareGroup is set by the answer of the group coordinator.
	isOfShareGroup bool
}

func (q *question) setAll(p position) {
	for _, h := range q.holders {
		h.position = p
	}
}

// questions has the requests for each broker.
type questions map[int32][]*question

// askPositions sets the position of each holder.
func (s *Service) askPositions(ctx context.Context, byGroup map[string][]*holder) {
	img := s.cfg.Image()
	ofGroups := questions{}
	for group, holders := range byGroup {
		q := &question{group: group, holders: holders}
		broker, unknown := coordinatorOf(img, internaltopic.Offsets, group)
		q.setAll(unknown)
		if broker != meta.NoLeader {
			ofGroups[broker] = append(ofGroups[broker], q)
		}
	}
	ofGroups.ask(ctx, s.fetchOffsets)

	ofShares := questions{}
	for _, asked := range ofGroups {
		for _, q := range asked {
			if q.isOfShareGroup {
				ofShares.addShareGroup(img, q)
			}
		}
	}
	ofShares.ask(ctx, s.summarize)
}

// coordinatorOf returns the broker that coordinates a key, or meta.NoLeader, and the position that holds until that broker answers.
func coordinatorOf(img *meta.Image, topic, key string) (broker int32, unknown position) {
	t := img.Topic(topic)
	if t == nil || t.Len() == 0 {
		return meta.NoLeader, position{why: activity.PositionMissing} // No such group has run yet.
	}
	index := coord.PartitionFor(key, int32(t.Len()))
	broker = t.Partition(index).Leader
	if broker == meta.NoLeader {
		return broker, failedPosition(fmt.Errorf("%s-%d has no leader", topic, index))
	}
	return broker, failedPosition(errLeftOut)
}

func (all questions) addShareGroup(img *meta.Image, whole *question) {
	parts := map[int32]*question{}
	for _, h := range whole.holders {
		var broker int32
		broker, h.position = coordinatorOf(img, internaltopic.ShareState, h.key.String())
		if broker == meta.NoLeader {
			continue
		}
		if parts[broker] == nil {
			parts[broker] = &question{group: whole.group}
			all[broker] = append(all[broker], parts[broker])
		}
		parts[broker].holders = append(parts[broker].holders, h)
	}
}

// ask asks the brokers in parallel. A broker that fails to answer gets no further request, so it costs the round one timeout.
func (all questions) ask(ctx context.Context, send func(context.Context, int32, *question) error) {
	var asking sync.WaitGroup
	for broker, queue := range all {
		asking.Go(func() {
			var err error
			for _, q := range queue {
				if err == nil {
					requestCtx, cancel := context.WithTimeout(ctx, requestTimeout)
					err = send(requestCtx, broker, q)
					cancel()
				}
				if err != nil {
					q.setAll(failedPosition(fmt.Errorf("broker %d: %w", broker, err)))
				}
			}
		})
	}
	asking.Wait()
}

// fetchOffsets reads the committed offsets. It does not require stable ones, because a group that commits in transactions nearly
// always has an open one. The pending offsets of that transaction are not in the answer.
func (s *Service) fetchOffsets(ctx context.Context, broker int32, q *question) error {
	asked := kmsg.NewOffsetFetchRequestGroup()
	asked.Group = q.group
	byKey := make(map[share.Key]*holder, len(q.holders))
	for _, h := range q.holders {
		byKey[h.key] = h
		if n := len(asked.Topics); n == 0 || asked.Topics[n-1].TopicID != h.key.Topic {
			asked.Topics = append(asked.Topics, kmsg.OffsetFetchRequestGroupTopic{TopicID: h.key.Topic})
		}
		last := &asked.Topics[len(asked.Topics)-1]
		last.Partitions = append(last.Partitions, h.key.Partition)
	}
	req := &kmsg.OffsetFetchRequest{Version: offsetFetchVersion, Groups: []kmsg.OffsetFetchRequestGroup{asked}}
	resp, err := s.cfg.Ask(ctx, broker, req)
	if err != nil {
		return err
	}

	for _, g := range resp.(*kmsg.OffsetFetchResponse).Groups {
		if g.ErrorCode != 0 {
			q.isOfShareGroup = g.ErrorCode == kerr.GroupIDNotFound.Code
			q.setAll(failedPosition(kerr.ErrorForCode(g.ErrorCode)))
			continue
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if h := byKey[share.Key{Group: g.Group, Topic: t.TopicID, Partition: p.Partition}]; h != nil {
					h.position = storedPosition(p.Offset, p.LeaderEpoch, kerr.ErrorForCode(p.ErrorCode))
				}
			}
		}
	}
	return nil
}

// summarize reads the stored start offsets of a share group. It does not use persister.Client.Do, which would divide the request,
// and retry for longer than a round should take.
func (s *Service) summarize(ctx context.Context, broker int32, q *question) error {
	ops := make([]share.Op, len(q.holders))
	for i, h := range q.holders {
		ops[i] = share.Op{Kind: share.Summarize, Key: h.key}
	}
	resp, err := s.cfg.Ask(ctx, broker, share.Request(ops))
	if err != nil {
		return err
	}

	outcomes := share.Outcomes(resp)
	if len(outcomes) != len(ops) {
		return errLeftOut
	}
	for i, o := range outcomes {
		q.holders[i].position = storedPosition(o.Start, -1, o.Err)
	}
	return nil
}
