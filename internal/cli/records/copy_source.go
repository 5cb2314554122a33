// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/fetch"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/service/console/record"
	"gregor/internal/service/console/view"
	"gregor/internal/service/recordtext"
)

const (
	copyFetchBytes = 1 << 20
	// mergeBytes is the memory for the records of all partitions that wait for their turn in a merge.
	mergeBytes       = 64 << 20
	progressInterval = 5 * time.Second
	transactionPoll  = 200 * time.Millisecond
)

var copyBackoff = wait.Backoff{First: 100 * time.Millisecond, Longest: time.Second}

// copySource reads the committed records between the starts and the ends of a topic. Unlike a
// consumer, it fails if records are deleted before it has read them.
type copySource struct {
	*command.Connection
	topicState
	reader fetch.Reader

	// begin resets the following fields for each pass over the records.
	activity string
	reached  []int64 // It has the offset up to which each partition was fetched.
	reported time.Time
	sawGap   bool // An offset had neither a record nor the marker of a transaction.
}

func openSource(ctx context.Context, c *command.Connection, cl *kgo.Client, topic string) (*copySource, error) {
	state, err := readState(ctx, c, topic)
	if err != nil {
		return nil, err
	}
	if !state.exists() {
		return nil, command.TopicError(topic, kerr.UnknownTopicOrPartition, "")
	}

	s := &copySource{Connection: c, topicState: state, reader: fetch.Reader{Client: cl, Topic: topic}}
	// A user who may not read learns that before the target is created. Other errors come again, or pass.
	_, err = s.reader.Fetch(ctx, fetch.Request{Offset: s.ends[0], MaxBytes: 1})
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, missingPermission("Read", topic)
	}
	return s, nil
}

// includes reports whether some of the offsets are between the starts and the ends.
func (s *copySource) includes(loss config.AcceptedLoss) bool {
	return int(loss.Partition) < len(s.ends) && loss.Last >= s.starts[loss.Partition] && loss.First < s.ends[loss.Partition]
}

// awaitTransactions returns when every record before the ends is committed or aborted.
func (s *copySource) awaitTransactions(ctx context.Context, limit time.Duration) error {
	defer s.Env.NoticeIfSlow("waiting up to %s for the open transactions of %s to end", limit, s.name)()
	a := kadm.NewClient(s.reader.Client)
	for began := time.Now(); ; {
		var blocked []blockedPartition
		err := retryWhileUnavailable(ctx, func(ctx context.Context) (err error) {
			blocked, err = findBlocked(ctx, a, s.partitions, s.ends)
			return fetch.MarkConnectionError(err)
		})
		if err != nil || len(blocked) == 0 {
			return s.ExplainError(err)
		}
		if time.Since(began) >= limit {
			return fmt.Errorf("%s. Wait longer with --wait, or abort the transaction with gregor txn end", describeBlocked(ctx, a, blocked))
		}
		if err := wait.Sleep(ctx, transactionPoll); err != nil {
			return err
		}
	}
}

func retryWhileUnavailable(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, consumeTimeout)
	defer cancel()
	mayPass := func(err error) bool {
		return (kerr.IsRetriable(err) && !errors.Is(err, kerr.CorruptMessage)) || client.IsRetriable(err) || command.DialError(err) != nil
	}
	return wait.Retry(ctx, copyBackoff, mayPass, func() error { return attempt(ctx) })
}

// advance moves on to the records that were written after the ends, and reports whether there are any.
func (s *copySource) advance(ctx context.Context) (bool, error) {
	now, err := s.readAgain(ctx, s.Connection)
	if err != nil {
		return false, err
	}
	for p, end := range s.ends {
		if now.ends[p] < end {
			return false, fmt.Errorf("%s-%d was truncated from offset %d to %d during the copy", s.name, p, end, now.ends[p])
		}
	}
	s.starts, s.ends = s.ends, now.ends
	return !slices.Equal(s.starts, s.ends), nil
}

// begin comes before each call of readInTurn or readByTime. The activity names the pass in its progress.
func (s *copySource) begin(activity string) {
	s.activity = activity
	s.reached = slices.Clone(s.starts)
	s.reported = time.Now()
	s.sawGap = false
}

// readInTurn reads a little of each partition in turn, so that the records which retention deletes next come first.
func (s *copySource) readInTurn(ctx context.Context, visit func(*kgo.Record) error) error {
	for next := slices.Clone(s.starts); !slices.Equal(next, s.ends); {
		for p, offset := range next {
			if offset == s.ends[p] {
				continue
			}
			chunk, err := s.Fetch(ctx, int32(p), offset, copyFetchBytes)
			if err != nil {
				return err
			}
			for _, r := range chunk.Records {
				if err := visit(r); err != nil {
					return err
				}
			}
			next[p] = chunk.Next
		}
	}
	return nil
}

// readByTime merges the partitions by timestamp, and keeps the order within each.
func (s *copySource) readByTime(ctx context.Context, visit func(*kgo.Record) error) error {
	var ranges []record.Range
	for p, start := range s.starts {
		ranges = append(ranges, record.Range{Partition: int32(p), From: view.Int64(start), To: view.Int64(s.ends[p])})
	}
	for r, err := range mergeByTime(ctx, record.Search{Log: s, PendingBytes: mergeBytes}, ranges) {
		if err != nil {
			return err
		}
		if err := visit(r); err != nil {
			return err
		}
	}
	return nil
}

// Fetch implements record.Fetcher. It always advances, and never beyond the partition's end. The
// records stay valid after the next fetch.
func (s *copySource) Fetch(ctx context.Context, partition int32, offset int64, maxBytes int) (record.Chunk, error) {
	s.reportProgress(time.Now())

	end := s.ends[partition]
	var resp fetch.Response
	stop := s.Env.NoticeIfSlow("waiting for the leader of %s-%d to send its records (see gregor cluster status)", s.name, partition)
	err := retryWhileUnavailable(ctx, func(ctx context.Context) (err error) {
		resp, err = s.reader.Fetch(ctx, fetch.Request{Partition: partition, Offset: offset, MaxBytes: int32(maxBytes), Committed: true})
		if err == nil && len(resp.RecordBatches) == 0 && resp.End() < end {
			return kerr.OffsetNotAvailable // A new leader does not know yet how far the log is committed.
		}
		return err
	})
	stop()
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return record.Chunk{}, fmt.Errorf("offset %d of %s-%d was deleted before it was copied; raise the retention of %[2]s for the time of the copy", offset, s.name, partition)
	}
	if err != nil {
		return record.Chunk{}, fmt.Errorf("offset %d of %s-%d cannot be read: %w", offset, s.name, partition, s.ExplainError(err))
	}

	records, next, err := resp.Records(nil)
	if err != nil {
		return record.Chunk{}, err
	}
	if next == offset || next > end { // If the leader has sent nothing, compaction has left nothing.
		next = end
	}
	s.reached[partition] = max(s.reached[partition], next)
	records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Offset >= end })
	return record.Chunk{Records: records, Next: next, Bytes: len(resp.RecordBatches)}, s.inspectBatches(resp, offset, next)
}

// inspectBatches looks for what the decoded records do not show: removed records, and timestamps that have overflowed.
func (s *copySource) inspectBatches(resp fetch.Response, offset, end int64) error {
	for rest := resp.RecordBatches; offset < end; {
		v, after, err := batch.Next(rest)
		if err != nil {
			break
		}
		if err := recordtext.CheckTimestamp(time.UnixMilli(v.MaxTimestamp())); err != nil {
			return fmt.Errorf("the batch at offset %d of %s-%d cannot be copied: %w", v.BaseOffset(), s.name, resp.Partition, err)
		}
		s.sawGap = s.sawGap || v.BaseOffset() > offset || int64(v.Count()) < v.NextOffset()-v.BaseOffset()
		offset, rest = v.NextOffset(), after
	}
	s.sawGap = s.sawGap || offset < end
	return nil
}

func (s *copySource) reportProgress(now time.Time) {
	if now.Sub(s.reported) < progressInterval {
		return
	}
	s.reported = now

	var done, all int64
	for p, start := range s.starts {
		done += s.reached[p] - start
		all += s.ends[p] - start
	}
	fmt.Fprintf(s.Env.Err, "%s %s: %d%% (%d of %d offsets)\n", s.activity, s.name, 100*done/all, done, all)
}
