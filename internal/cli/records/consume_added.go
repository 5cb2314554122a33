// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
)

// addedPartitionsPeriod is how often a consumer that follows a list of partitions looks for further ones.
const addedPartitionsPeriod = 5 * time.Second

// addedPartitions lets a consumer that follows a list of partitions read those that are added to its topics. All their records are
// new, so it reads them from their start, wherever it has begun in the others.
type addedPartitions struct {
	counts  map[string]int // the partitions of each topic that are read
	checked time.Time
}

func newAddedPartitions(topics kadm.TopicDetails) *addedPartitions {
	a := &addedPartitions{counts: map[string]int{}, checked: time.Now()}
	for name, t := range topics {
		a.counts[name] = len(t.Partitions)
	}
	return a
}

// follow does nothing if a is nil, or if the last check was recent.
func (a *addedPartitions) follow(ctx context.Context, cl *kgo.Client, names []string) {
	if a == nil || time.Since(a.checked) < addedPartitionsPeriod {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, command.NoticeDelay)
	defer cancel()
	topics, _ := kadm.NewClient(cl).ListTopicsWithInternal(ctx, names...) // After an error the next check finds the partitions.
	a.checked = time.Now()

	added := map[string]map[int32]kgo.Offset{}
	for name, t := range topics {
		for ; a.counts[name] < len(t.Partitions); a.counts[name]++ {
			set(added, name, int32(a.counts[name]), kgo.NewOffset().AtStart())
		}
	}
	cl.AddConsumePartitions(added)
}

// allHaveLeaders tells whether the topics exist, and the offsets of all their partitions can be listed.
func allHaveLeaders(topics kadm.TopicDetails) bool {
	for _, t := range topics {
		isLeaderless := func(p kadm.PartitionDetail) bool { return p.Err != nil || p.Leader < 0 }
		if t.Err != nil || slices.ContainsFunc(t.Partitions.Sorted(), isLeaderless) {
			return false
		}
	}
	return len(topics) > 0
}
