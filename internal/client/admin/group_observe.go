// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose/diagnosis"
)

// Observation is what the cluster tells of a group at one time.
type Observation struct {
	*Group
	at       time.Time
	Activity diagnosis.Activity
	Facts    map[client.TopicPartition]diagnosis.Facts
}

// ObserveGroup collects the facts for the verdicts of a group.
func ObserveGroup(ctx context.Context, cl *kgo.Client, id string) (*Observation, error) {
	g, err := GroupWithLag(ctx, cl, id)
	if err != nil {
		return nil, err
	}
	if g.Type == "" {
		return nil, fmt.Errorf("there is no group %s", id)
	}
	o := &Observation{Group: g, at: time.Now(), Facts: map[client.TopicPartition]diagnosis.Facts{}}
	o.Activity, err = GroupActivity(ctx, cl, id)
	if err != nil || len(g.Partitions) == 0 {
		return o, err
	}
	a := kadm.NewClient(cl)
	stable, err := a.ListCommittedOffsets(ctx, g.Subscribed...)
	if failedWholly(err) {
		return nil, err
	}
	topics, err := a.ListTopicsWithInternal(ctx, g.Subscribed...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for _, p := range g.Partitions {
		f := diagnosis.Facts{
			Lag: p.Lag, Position: max(p.Committed, p.Start), Stable: listedOffset(stable, p.TopicPartition), End: p.End,
			Next: diagnosis.Unknown, Age: diagnosis.Unknown, Idle: diagnosis.Unknown,
			Assigned: len(p.Owners) > 0, Rebalancing: Rebalancing(g.State), Settled: o.Activity.Settled(),
		}
		if g.Type != ShareGroup { // A share group commits no offsets.
			f.Idle = o.Activity.Idle(p.Topic, p.Partition)
		}
		if p.Lag >= 0 {
			f.Next, f.Age = nextRecord(ctx, cl, topics[p.Topic], p, o.at)
		}
		o.Facts[p.TopicPartition] = f
	}
	return o, nil
}

// nextRecord returns the offset and the age of the oldest record that waits for the group. They are
// unknown if it cannot be read, for example without the permission.
func nextRecord(ctx context.Context, cl *kgo.Client, topic kadm.TopicDetail, p PartitionLag, now time.Time) (int64, time.Duration) {
	if p.Lag == 0 {
		return p.End, 0
	}
	records, err := client.ReadAt(ctx, cl, topic, p.Partition, max(p.Committed, p.Start), 4<<10)
	switch {
	case err != nil:
		return diagnosis.Unknown, diagnosis.Unknown
	case len(records) == 0:
		return p.End, 0
	case records[0].Timestamp.UnixMilli() < 0:
		return records[0].Offset, diagnosis.Unknown
	}
	return records[0].Offset, max(now.Sub(records[0].Timestamp), 0)
}

// GroupActivity is empty if the broker does not tell it.
func GroupActivity(ctx context.Context, cl *kgo.Client, id string) (a diagnosis.Activity, err error) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{id}
	req.UnknownTags.Set(diagnosis.Tag, nil)
	resp, err := AskCoordinator(ctx, cl, id, req)
	if err != nil {
		return a, err
	}
	for _, g := range resp.(*kmsg.DescribeGroupsResponse).Groups {
		g.UnknownTags.Each(func(tag uint32, value []byte) {
			if tag == diagnosis.Tag {
				err = json.Unmarshal(value, &a)
			}
		})
	}
	return a, err
}

// Rates are records a second.
type Rates struct {
	Consumed float64 `json:"consumed"`
	Produced float64 `json:"produced"`
}

// Compare completes the facts by an earlier observation, and returns the rates in between.
func (o *Observation) Compare(earlier *Observation, tolerance time.Duration) *Rates {
	watched := o.at.Sub(earlier.at)
	rates := &Rates{}
	for tp, f := range o.Facts {
		was, ok := earlier.Facts[tp]
		if !ok || was.Lag < 0 || f.Lag < 0 {
			continue
		}
		f.Idle = diagnosis.Watched(f.Idle, watched, tolerance, f.Position-was.Position)
		o.Facts[tp] = f
		rates.Consumed += float64(max((f.End-f.Lag)-(was.End-was.Lag), 0)) / watched.Seconds()
		rates.Produced += float64(f.End-was.End) / watched.Seconds()
	}
	return rates
}
