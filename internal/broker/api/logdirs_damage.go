// SPDX-License-Identifier: Apache-2.0

package api

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
)

// tagDamage, in a partition of a DescribeLogDirs response, tells in JSON what
// became of damaged records (docs/formats/replication.md). A partition without any
// has no tag.
const tagDamage = 10000

// logDamage is the tag's content. Offsets are [first, next).
type logDamage struct {
	Damaged  [][2]int64 `json:"damaged,omitempty"`
	WaitsFor []int32    `json:"waits_for,omitempty"`
	Repaired int        `json:"repaired,omitempty"`
	Lost     [][2]int64 `json:"lost,omitempty"`
	Gaps     [][2]int64 `json:"gaps,omitempty"`
	// GapsOpen tells that other replicas may have the offsets of Gaps.
	GapsOpen bool `json:"gaps_open,omitempty"`
	// Truncated are committed records that the leader lacked, and that are kept aside.
	Truncated [][2]int64 `json:"truncated,omitempty"`
}

func addDamage(rp *kmsg.DescribeLogDirsResponseDirTopicPartition, d replica.Damage, truncated []storage.TruncatedRecords) {
	if len(d.Open)+d.Repaired+len(d.Lost)+len(d.Gaps)+len(truncated) == 0 {
		return
	}
	ranges := func(rs []storage.LostRecords) (out [][2]int64) {
		for _, r := range rs {
			out = append(out, [2]int64{r.First, r.Next})
		}
		return out
	}
	tag := logDamage{Damaged: ranges(d.Open), WaitsFor: d.Brokers, Repaired: d.Repaired, Lost: ranges(d.Lost), Gaps: ranges(d.Gaps)}
	tag.GapsOpen = d.GapsOpen
	for _, r := range truncated {
		tag.Truncated = append(tag.Truncated, [2]int64{r.First, r.Next})
	}
	b, err := json.Marshal(tag)
	if err == nil {
		rp.UnknownTags.Set(tagDamage, b)
	}
}
