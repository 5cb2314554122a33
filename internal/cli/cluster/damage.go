// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/protocol/extension"
)

func (v *clusterView) addDamage(at client.TopicPartition, broker int32, p *kmsg.DescribeLogDirsResponseDirTopicPartition) {
	d, ok := observe.DamageOf(p)
	if !ok {
		return
	}
	if v.damage == nil {
		v.damage = map[client.TopicPartition]map[int32]extension.LogDamage{}
	}
	if v.damage[at] == nil {
		v.damage[at] = map[int32]extension.LogDamage{}
	}
	v.damage[at][broker] = d
}

// damageStatus is a partition with damaged, repaired or lost records, in
// `gregor cluster status --json`. Offsets are inclusive.
type damageStatus struct {
	Topic     string          `json:"topic"`
	Partition int32           `json:"partition"`
	Lost      []offsetRange   `json:"lost"` // No replica has these records.
	Replicas  []replicaDamage `json:"replicas"`
	// Undecided are offsets with records whose transaction's marker may be lost.
	Undecided []offsetRange `json:"undecided,omitempty"`
	// Holds tells that consumers with read_committed wait there.
	Holds bool `json:"holds,omitempty"`
}

// replicaDamage is the damage of one replica.
type replicaDamage struct {
	Broker   int32         `json:"broker"`
	Damaged  []offsetRange `json:"damaged"`   // waits for a repair
	WaitsFor []int32       `json:"waits_for"` // brokers that may have the records
	Repaired int           `json:"repaired"`  // ranges, since the broker's start
	// Final tells that no replica has the records of Damaged. Only the topics of coordinators keep such damage.
	Final bool `json:"final,omitempty"`
	// Truncated are acknowledged records that the leader lacked, and that this replica keeps aside.
	Truncated []offsetRange `json:"truncated,omitempty"`
	// Gaps are offsets that this replica lacks although its topic is not compacted.
	Gaps []offsetRange `json:"gaps,omitempty"`
	// GapsOpen tells that they are under repair. Otherwise all replicas lack them, or the broker's release repairs none.
	GapsOpen bool `json:"gaps_open,omitempty"`
	// LacksSpace is the number of bytes that must be freed on the disk before the repair begins.
	LacksSpace int64 `json:"lacks_space,omitempty"`
}

type offsetRange struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

func (r offsetRange) String() string {
	if r.First == r.Last {
		return fmt.Sprint(r.First)
	}
	return fmt.Sprintf("%d-%d", r.First, r.Last)
}

func inclusive(rs [][2]int64) []offsetRange {
	out := make([]offsetRange, 0, len(rs))
	for _, r := range rs {
		out = append(out, offsetRange{r[0], r[1] - 1})
	}
	return out
}

// damageReport combines the brokers' reports by partition.
func damageReport(told map[client.TopicPartition]map[int32]extension.LogDamage) []damageStatus {
	out := []damageStatus{}
	for _, p := range slices.SortedFunc(maps.Keys(told), func(a, b client.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}) {
		s := damageStatus{Topic: p.Topic, Partition: p.Partition, Replicas: []replicaDamage{}}
		lost := map[offsetRange]bool{} // several replicas may report the same range
		for _, id := range slices.Sorted(maps.Keys(told[p])) {
			d := told[p][id]
			for _, r := range inclusive(d.Lost) {
				lost[r] = true
			}
			s.Undecided, s.Holds = append(s.Undecided, inclusive(d.Undecided)...), s.Holds || d.Holds
			if len(d.Damaged)+d.Repaired+len(d.Truncated)+len(d.Gaps) > 0 {
				s.Replicas = append(s.Replicas, replicaDamage{
					Broker: id, Damaged: inclusive(d.Damaged), WaitsFor: append([]int32{}, d.WaitsFor...),
					Final: d.Final, Repaired: d.Repaired,
					Truncated: inclusive(d.Truncated), Gaps: inclusive(d.Gaps), GapsOpen: d.GapsOpen, LacksSpace: d.LacksSpace,
				})
			}
		}
		byOffsets := func(a, b offsetRange) int { return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Last, b.Last)) }
		s.Lost = slices.SortedFunc(maps.Keys(lost), byOffsets)
		slices.SortFunc(s.Undecided, byOffsets)
		s.Undecided = slices.Compact(s.Undecided)
		if s.Lost == nil {
			s.Lost = []offsetRange{}
		}
		out = append(out, s)
	}
	return out
}

func (s *damageStatus) name() string {
	return client.TopicPartition{Topic: s.Topic, Partition: s.Partition}.String()
}

// hasTruncated tells whether a replica keeps acknowledged records aside.
func (s *damageStatus) hasTruncated() bool {
	return slices.ContainsFunc(s.Replicas, func(r replicaDamage) bool { return len(r.Truncated) > 0 })
}

// needsRepair tells whether records wait for a repair, or for the operator to restore them.
func (s *damageStatus) needsRepair() bool {
	return s.hasTruncated() || slices.ContainsFunc(s.Replicas, func(r replicaDamage) bool { return len(r.Damaged) > 0 || r.GapsOpen })
}

// messages describes the damage in sentences, the most severe first.
func (s *damageStatus) messages() (messages []string) {
	name := s.name()
	if len(s.Lost) > 0 {
		messages = append(messages, fmt.Sprintf("%s has lost records: their files are missing or corrupt on every replica; offsets %s",
			name, offsetsText(s.Lost)))
	}
	if len(s.Undecided) > 0 {
		messages = append(messages, fmt.Sprintf("%s has records of a transaction whose marker may be lost; offsets %s", name, offsetsText(s.Undecided)))
	}
	for _, r := range s.Replicas {
		if len(r.Truncated) > 0 {
			messages = append(messages, fmt.Sprintf("%s has lost acknowledged records, which its leader lacked; broker %d keeps them in %s/gregor-truncated; offsets %s", name, r.Broker, name, offsetsText(r.Truncated)))
		}
		if len(r.Gaps) > 0 {
			messages = append(messages, fmt.Sprintf("%s lacks records on broker %d, %s; offsets %s", name, r.Broker, r.gapsText(), offsetsText(r.Gaps)))
		}
		switch {
		case len(r.Damaged) > 0 && len(r.WaitsFor) > 0:
			messages = append(messages, fmt.Sprintf("%s has damaged records on broker %d, which wait for broker %s; offsets %s",
				name, r.Broker, command.JoinIDs(r.WaitsFor), offsetsText(r.Damaged)))
		case len(r.Damaged) > 0 && r.Final:
			messages = append(messages, fmt.Sprintf("%s has damaged records on broker %d, which no replica has (see gregor topic accept-loss); offsets %s",
				name, r.Broker, offsetsText(r.Damaged)))
		case len(r.Damaged) > 0 && r.LacksSpace > 0:
			messages = append(messages, fmt.Sprintf("%s has damaged records on broker %d, %s; offsets %s",
				name, r.Broker, r.lackOfSpaceText(), offsetsText(r.Damaged)))
		case len(r.Damaged) > 0: // Another replica may well have the records.
			messages = append(messages, fmt.Sprintf("%s has damaged records on broker %d, which has not repaired them yet (see its log); offsets %s",
				name, r.Broker, offsetsText(r.Damaged)))
		case r.Repaired > 0:
			messages = append(messages, fmt.Sprintf("%s had damaged records on broker %d, which were replaced; check its disk", name, r.Broker))
		}
	}
	return messages
}

func (r *replicaDamage) gapsText() string {
	switch {
	case !r.GapsOpen:
		return "unless it was compacted in the past"
	case len(r.WaitsFor) > 0:
		return "which wait for broker " + command.JoinIDs(r.WaitsFor)
	case r.LacksSpace > 0:
		return r.lackOfSpaceText()
	}
	return "which copies them from the other replicas"
}

func (r *replicaDamage) lackOfSpaceText() string {
	return "which needs " + bytesize.Text(r.LacksSpace) + " more free disk space to repair them"
}

// maxRanges bounds the ranges in a line; --json has all.
const maxRanges = 5

func offsetsText(rs []offsetRange) string {
	var words []string
	for _, r := range rs[:min(len(rs), maxRanges)] {
		words = append(words, r.String())
	}
	if more := len(rs) - maxRanges; more > 0 {
		words = append(words, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(words, ", ")
}
