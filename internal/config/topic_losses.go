// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// TopicAcceptedLosses is the topic property that lists the offsets whose loss the operator has accepted.
const TopicAcceptedLosses = "gregor.accepted.losses"

var lossRows = []Property{
	{
		Name: TopicAcceptedLosses, Type: String, Default: "", Importance: Low, Mode: ClusterWide, Listing: OnlyWhenSet,
		Scope: LogStateScope,
		Valid: Valid{
			Text: "PARTITION:FIRST-LAST,...", Why: "The value must list partitions and offsets, such as 0:1042-1050,3:7",
			ok: func(v any) bool {
				_, ok := ParseAcceptedLosses(v.(string))
				return ok
			},
		},
		Doc: "The offsets of lost records that reads by key and conditions pass over, and that are no longer reported. `gregor topic accept-loss` sets it. If you remove it, the losses count again.",
	},
}

// AcceptedLoss is one item of TopicAcceptedLosses: the offsets from First to Last of a partition.
type AcceptedLoss struct {
	Partition   int32
	First, Last int64
}

func (a AcceptedLoss) String() string {
	if a.First == a.Last {
		return fmt.Sprintf("%d:%d", a.Partition, a.First)
	}
	return fmt.Sprintf("%d:%d-%d", a.Partition, a.First, a.Last)
}

// ParseAcceptedLosses reads a value of TopicAcceptedLosses. An invalid value accepts nothing.
func ParseAcceptedLosses(value string) (losses []AcceptedLoss, ok bool) {
	if strings.TrimSpace(value) == "" {
		return nil, true
	}

	for item := range strings.SplitSeq(value, ",") {
		partitionText, offsets, _ := strings.Cut(strings.TrimSpace(item), ":")
		firstText, lastText, isRange := strings.Cut(offsets, "-")
		if !isRange {
			lastText = firstText
		}
		partition, partitionErr := strconv.ParseUint(partitionText, 10, 31)
		first, firstErr := strconv.ParseUint(firstText, 10, 63)
		last, lastErr := strconv.ParseUint(lastText, 10, 63)
		if partitionErr != nil || firstErr != nil || lastErr != nil || first > last || last == math.MaxInt64 {
			return nil, false
		}
		losses = append(losses, AcceptedLoss{int32(partition), int64(first), int64(last)})
	}
	return losses, true
}

// MergeAcceptedLosses sorts losses in place, and joins those that overlap or touch each other.
func MergeAcceptedLosses(losses []AcceptedLoss) (merged []AcceptedLoss) {
	slices.SortFunc(losses, func(a, b AcceptedLoss) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.First, b.First))
	})
	for _, loss := range losses {
		if i := len(merged) - 1; i >= 0 && merged[i].Partition == loss.Partition && loss.First <= merged[i].Last+1 {
			merged[i].Last = max(merged[i].Last, loss.Last)
		} else {
			merged = append(merged, loss)
		}
	}
	return merged
}
