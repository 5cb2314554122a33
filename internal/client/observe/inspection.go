// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/extension"
)

// Inspection is what a broker says of its damage when it is asked for all its logs and groups. That costs too much for
// the console. Unlike an activity report, it has the offsets.
type Inspection struct {
	Damage       map[client.TopicPartition]extension.LogDamage
	Coordinators []extension.CoordinatorProblem
}

// inspectAll leaves out the brokers that are absent, or that do not describe their logs.
func inspectAll(ctx context.Context, cl *kgo.Client, brokers []diagnose.Broker) map[int32]Inspection {
	all := map[int32]Inspection{}
	var mu sync.Mutex // guards all
	var asking sync.WaitGroup
	for _, b := range brokers {
		if b.Fenced || b.Silent {
			continue
		}
		asking.Go(func() {
			found, ok := inspect(ctx, cl, b.Address)

			mu.Lock()
			defer mu.Unlock()
			if ok {
				all[b.ID] = found
			}
		})
	}
	asking.Wait()
	return all
}

// inspect has its own connection, because a request that waits for a disk holds up all later ones.
func inspect(parent context.Context, cl *kgo.Client, address string) (found Inspection, ok bool) {
	direct, err := directClient(cl, address)
	if err != nil {
		return found, false
	}
	defer direct.Close()
	broker := direct.SeedBrokers()[0]

	ctx, cancel := context.WithTimeout(parent, requestTimeout)
	defer cancel()
	resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, broker)
	if err != nil || len(resp.Dirs) == 0 {
		return found, false
	}

	found.Damage = map[client.TopicPartition]extension.LogDamage{}
	for _, dir := range resp.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if d, damaged := DamageOf(&p); damaged && !p.IsFuture {
					found.Damage[client.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = d
				}
			}
		}
	}
	found.Coordinators = coordinatorProblems(parent, broker)
	return found, true
}

// DamageOf reads the damage of a replica; ok is false if it has none.
func DamageOf(p *kmsg.DescribeLogDirsResponseDirTopicPartition) (d extension.LogDamage, ok bool) {
	p.UnknownTags.Each(func(tag uint32, b []byte) {
		if tag == extension.TagDamage {
			ok = json.Unmarshal(b, &d) == nil
		}
	})
	return d, ok
}

// coordinatorProblems returns those that the broker names in time. Apache Kafka's brokers ignore the field.
func coordinatorProblems(ctx context.Context, broker kmsg.Requestor) (all []extension.CoordinatorProblem) {
	ctx, cancel := context.WithTimeout(ctx, briefTimeout)
	defer cancel()
	read := func(tag uint32, b []byte) {
		var problems []extension.CoordinatorProblem
		if tag == extension.TagCoordinatorProblems && json.Unmarshal(b, &problems) == nil {
			all = append(all, problems...)
		}
	}

	groups, txns := kmsg.NewPtrListGroupsRequest(), kmsg.NewPtrListTransactionsRequest()
	groups.UnknownTags.Set(extension.TagCoordinatorProblems, nil)
	txns.UnknownTags.Set(extension.TagCoordinatorProblems, nil)
	if resp, err := groups.RequestWith(ctx, broker); err == nil {
		resp.UnknownTags.Each(read)
	}
	if resp, err := txns.RequestWith(ctx, broker); err == nil {
		resp.UnknownTags.Each(read)
	}
	return all
}

// AddInspections completes the facts of a snapshot that nobody else has yet.
func (s *Snapshot) AddInspections(all map[int32]Inspection) {
	s.Inspections = all
	var unasked []int32
	for i := range s.Facts.Brokers {
		b := &s.Facts.Brokers[i]
		if found, ok := all[b.ID]; ok {
			found.addTo(&b.Node)
		} else if !b.Fenced {
			unasked = append(unasked, b.ID)
		}
	}

	if len(unasked) > 0 {
		s.Facts.Unknown = append(s.Facts.Unknown, diagnose.Unknown{Aspect: diagnose.OfRecords, Nodes: unasked, Reason: "no report"})
	}
}

func (in Inspection) addTo(n *activity.Node) {
	records := func(ranges [][2]int64) (sum int64) {
		for _, r := range ranges {
			sum += r[1] - r[0]
		}
		return sum
	}
	n.Damage = nil
	for _, p := range client.SortedPartitions(in.Damage) {
		d := in.Damage[p]
		n.Damage = append(n.Damage, activity.Damage{
			Topic: p.Topic, Partition: p.Partition, Damaged: len(d.Damaged), Gaps: len(d.Gaps), GapsOpen: d.GapsOpen,
			Lost: records(d.Lost), Truncated: records(d.Truncated),
			LacksSpace: d.LacksSpace, Undecided: len(d.Undecided) > 0, Holds: d.Holds,
		})
	}

	for _, p := range in.Coordinators {
		list, name := &n.StateLost, fmt.Sprintf("%s-%d", p.Topic, p.Partition)
		if p.Failing != "" {
			list = &n.Unloaded
		}
		if !slices.Contains(*list, name) {
			*list = append(slices.Clip(*list), name)
		}
	}
}
