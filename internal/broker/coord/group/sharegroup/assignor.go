// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"maps"
	"slices"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
)

// assignorName is the only assignor of share groups.
const assignorName = "simple"

type partition struct {
	topic meta.UUID
	index int32
}

// assign computes the target for the group epoch, and writes what differs from the last one. If all
// members have the same subscription, all partitions are spread together, else each topic by itself.
// Source: SimpleAssignor.
func (s *step) assign() {
	ids := s.memberIDs()
	had := map[partition][]string{}
	homogeneous := true
	for _, id := range ids {
		homogeneous = homogeneous && slices.Equal(s.members[id].TopicNames, s.members[ids[0]].TopicNames)
		for _, t := range s.targetOf(id) {
			for _, index := range t.Partitions {
				p := partition{t.TopicID, index}
				had[p] = append(had[p], id)
			}
		}
	}
	var all []partition
	has := map[partition][]string{}
	for _, t := range s.subscribed() {
		first := len(all)
		for _, index := range s.topics.initialized[t.ID] {
			all = append(all, partition{t.ID, index})
		}
		if !homogeneous {
			subscribers := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !subscribes(s.members[id], t.Name) })
			maps.Copy(has, spread(all[first:], subscribers, had))
		}
	}
	if homogeneous {
		has = spread(all, ids, had)
	}
	s.writeTarget(all, had, has)
}

// writeTarget writes a target, given the members that had and have each of the ascending partitions.
func (s *step) writeTarget(all []partition, had, has map[partition][]string) {
	targets := map[string][]record.Partitions{}
	for _, p := range all {
		for _, id := range has[p] {
			if t := targets[id]; len(t) == 0 || t[len(t)-1].TopicID != p.topic {
				targets[id] = append(t, record.Partitions{TopicID: p.topic})
			}
			last := &targets[id][len(targets[id])-1]
			last.Partitions = append(last.Partitions, p.index)
			if _, kept := slices.BinarySearch(had[p], id); !kept {
				s.live.history.Moved(s.image().TopicByID(p.topic).Name, p.index, id)
			}
		}
	}
	for _, id := range s.memberIDs() {
		if s.targets[id] == nil || !samePartitions(s.targetOf(id), targets[id]) {
			s.write(id, &record.ShareTarget{Target: record.Target{Partitions: targets[id]}})
		}
	}
	s.write("", &record.ShareTargetEpoch{TargetEpoch: record.TargetEpoch{Epoch: s.epoch, Timestamp: s.now.UnixMilli()}})
}

// spread returns the members of each partition: at least one, and at most as many as are needed for
// every member to have a partition. The numbers of partitions of two members differ by at most one.
// Members keep the partitions that they had, as far as that allows.
func spread(partitions []partition, members []string, had map[partition][]string) map[partition][]string {
	if len(partitions) == 0 {
		return nil
	}
	sharing := (len(members) + len(partitions) - 1) / len(partitions)
	room := quotas(partitions, members, had, sharing*len(partitions))
	has := make(map[partition][]string, len(partitions))
	fill := func(p partition, candidates []string) {
		for i := 0; i < len(candidates) && len(has[p]) < sharing; i++ {
			if id := candidates[i]; room[id] > 0 && !slices.Contains(has[p], id) {
				has[p] = append(has[p], id)
				room[id]--
			}
		}
	}
	for _, p := range partitions {
		fill(p, had[p])
	}
	for _, p := range partitions {
		for len(members) > 0 && room[members[0]] == 0 {
			members = members[1:]
		}
		fill(p, members)
	}
	return has
}

// quotas divides places among the members.
//
// Differs from Kafka: the remainder goes to those that had most partitions, so that fewer move.
func quotas(partitions []partition, members []string, had map[partition][]string, places int) map[string]int {
	load := map[string]int{}
	for _, p := range partitions {
		for _, id := range had[p] {
			load[id]++
		}
	}
	quota := make(map[string]int, len(members))
	for i, id := range slices.SortedStableFunc(slices.Values(members), func(a, b string) int { return load[b] - load[a] }) {
		quota[id] = (places + len(members) - 1 - i) / len(members)
	}
	return quota
}
