// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	recordbatch "gregor/internal/protocol/batch"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

type gapCounter struct {
	connect.SinkTask
	tablesink.Task
	gaps, losses int
}

func (g *gapCounter) MayHaveLost(connect.TopicPartition) { g.losses++ }

func (g *gapCounter) Gap(connect.TopicPartition) error {
	g.gaps++
	return nil
}

func TestMissingOffsetsAreReported(t *testing.T) {
	for _, c := range []struct {
		fetches [][]int64
		want    int
	}{
		{[][]int64{{5, 6, 7}}, 0}, {[][]int64{{5}, {}, {6}}, 0}, {[][]int64{{6, 7}}, 1}, {[][]int64{{5, 7}}, 1}, {[][]int64{{5}, {7}}, 1},
	} {
		var fetches kgo.Fetches
		for _, offsets := range c.fetches {
			var partition kgo.FetchPartition
			for _, offset := range offsets {
				partition.Records = append(partition.Records, &kgo.Record{Topic: "t", Offset: offset})
			}
			fetches = append(fetches, kgo.Fetch{Topics: []kgo.FetchTopic{{Topic: "t", Partitions: []kgo.FetchPartition{partition}}}})
		}

		sink := new(gapCounter)
		w := &writer{sink: sink, partitions: map[connect.TopicPartition]*progress{{Topic: "t"}: newProgress(5, 5)}}
		assert.NoError(t, w.reportGaps(fetches))
		assert.Equal(t, fmt.Sprint("gaps from offset 5 in ", c.fetches), sink.gaps, c.want)
	}
}

func TestOnlyAnInexactBarrierIsReportedAsALoss(t *testing.T) {
	for exact, want := range map[bool]int{true: 0, false: 1} {
		barrier := recordbatch.Barrier(0, exact)
		partition := kgo.FetchPartition{Records: []*kgo.Record{
			{Topic: "t", ProducerID: 7, ProducerEpoch: 1},
			{Topic: "t", Offset: 1, ProducerID: barrier.ProducerID(), ProducerEpoch: barrier.ProducerEpoch()},
		}}

		sink := new(gapCounter)
		w := &writer{sink: sink, partitions: map[connect.TopicPartition]*progress{{Topic: "t"}: newProgress(0, 0)}}
		assert.NoError(t, w.reportGaps(kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: "t", Partitions: []kgo.FetchPartition{partition}}}}}))
		assert.Equal(t, fmt.Sprint("losses with exact=", exact), sink.losses, want)
	}
}

func TestBacklogAfterAFailure(t *testing.T) {
	late := tablesink.Backlog{State: tablesink.Late, Oldest: time.UnixMilli(7)}
	for before, want := range map[tablesink.Backlog]tablesink.Backlog{
		{}: {}, late: late, {State: tablesink.Complete}: {State: tablesink.Unknown},
	} {
		a := &attempt{stats: new(stats)}
		a.SetBacklog(before)
		a.stats.endBacklog()
		assert.Equal(t, fmt.Sprint("backlog after ", before), a.stats.backlog(), want)
	}
}
