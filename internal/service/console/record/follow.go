// SPDX-License-Identifier: Apache-2.0

package record

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/bounded"
	"gregor/internal/protocol/batch"
	"gregor/internal/service/console/view"
	"gregor/internal/service/recordtext"
)

const (
	followPerSecond = 50
	resumeOffsets   = 100_000 // of all partitions together
	// UpdatePeriod is how often a page hears of the progress.
	UpdatePeriod = 200 * time.Millisecond
)

// Update is what following has found since the last one.
type Update struct {
	Rows    []Preview // the newest first
	Skipped int       // matches beyond the rate, in total
	Unread  int       // records that the filter could not read, in total
	Behind  int64     // offsets not read yet
	Read    []Range   // To is the next offset of each partition that has advanced
}

// Resume sets the end of each range to the offset in read, at which an interrupted Follow continues. It goes back by
// at most resumeOffsets, and returns how many offsets it skips. A partition that is unavailable now, and so has no
// range, keeps its offset.
func Resume(ranges, read []Range) (resumed []Range, leftOut int64) {
	stopped := map[int32]view.Int64{}
	for _, r := range read {
		stopped[r.Partition] = max(r.To, 0)
	}
	limit := view.Int64(resumeOffsets / max(len(ranges), 1))
	for _, r := range ranges {
		if at, ok := stopped[r.Partition]; ok && at < r.To {
			r.To = max(at, r.From, r.To-limit)
			leftOut += int64(r.To - at)
		}
		resumed = append(resumed, r)
		delete(stopped, r.Partition)
	}
	for partition, at := range stopped {
		resumed = append(resumed, Range{Partition: partition, From: at, To: at})
	}
	return resumed, leftOut
}

// FollowOptions configure a client that reads what comes after the ranges.
func (l *Log) FollowOptions(ranges []Range) []kgo.Opt {
	offsets, isolation := map[int32]kgo.Offset{}, kgo.ReadUncommitted()
	for _, r := range ranges {
		offsets[r.Partition] = kgo.NewOffset().At(int64(r.To))
	}
	if l.Committed {
		isolation = kgo.ReadCommitted()
	}
	return []kgo.Opt{
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{l.Topic: offsets}),
		kgo.FetchIsolationLevel(isolation),
		kgo.KeepControlRecords(),
		kgo.FetchMaxBytes(fetchBytes), kgo.MaxDecompressBatchBytes(batch.DefaultMaxInflated),
	}
}

// Follow reports the matches of a client of bounded.NewClient with the FollowOptions of ranges until ctx ends or report fails.
// The first update has the ranges as read.
func Follow(
	ctx context.Context, cl *kgo.Client, ranges []Range, f *recordtext.Filter, budget *Budget, report func(Update) error,
) error {
	t, reader := newTail(f), bounded.NewReader(cl)
	for _, r := range ranges {
		t.read[r.Partition] = int64(r.To)
	}
	for {
		if err := report(t.flush()); err != nil {
			return err
		}
		for due := time.Now().Add(UpdatePeriod); time.Now().Before(due); {
			poll, cancel := context.WithDeadline(ctx, due)
			fetches := reader.Poll(poll, 0)
			cancel()
			if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
				return err
			}
			if err := budget.Spend(ctx, t.add(fetches)); err != nil {
				return err
			}
		}
	}
}

// tail keeps the newest matches that the rate allows.
type tail struct {
	filter                     *recordtext.Filter
	rows                       []Preview
	allowance, skipped, unread int
	behind                     map[int32]int64
	read                       map[int32]int64 // the next offsets of the partitions that were read since the last update
}

func newTail(f *recordtext.Filter) *tail {
	return &tail{filter: f, behind: map[int32]int64{}, read: map[int32]int64{}, allowance: followPerSecond}
}

func (t *tail) add(fetches kgo.Fetches) (bytes int) {
	var matches []*kgo.Record
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		for _, r := range p.Records {
			bytes += client.BatchSize(r)
			if r.Attrs.IsControl() {
				continue
			}
			if t.filter.Match(r) {
				matches = append(matches, r)
			}
			if t.filter.Unreadable() {
				t.unread++
			}
		}
		if n := len(p.Records); n > 0 {
			next := p.Records[n-1].Offset + 1
			t.read[p.Partition] = next
			t.behind[p.Partition] = max(p.LastStableOffset-next, 0)
		}
	})
	slices.SortStableFunc(matches, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	t.skipped += max(len(t.rows)+len(matches)-t.allowance, 0)
	for _, r := range matches[max(len(matches)-t.allowance, 0):] {
		t.rows = append(t.rows, PreviewOf(t.filter, r))
	}
	t.rows = t.rows[max(len(t.rows)-t.allowance, 0):]
	return bytes
}

func (t *tail) flush() Update {
	u := Update{Rows: t.rows, Skipped: t.skipped, Unread: t.unread}
	slices.Reverse(u.Rows)
	for _, n := range t.behind {
		u.Behind += n
	}
	for partition, next := range t.read {
		u.Read = append(u.Read, Range{Partition: partition, To: view.Int64(next)})
	}
	clear(t.read)
	t.rows = nil
	t.allowance = min(t.allowance-len(u.Rows)+int(followPerSecond*UpdatePeriod/time.Second), followPerSecond)
	return u
}
