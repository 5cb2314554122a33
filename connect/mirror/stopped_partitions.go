// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/connect/mirror/internal/offsets"
	"gregor/internal/service/connect/kafkaclient"
)

// This file stops single partitions of a task while the others go on. A stopped cursor keeps its position, and only
// checkCursors places it again.

const (
	// clockMargin keeps a record from the future waiting until a broker whose clock is behind takes it too.
	clockMargin = time.Minute
	// electionGrace is how long the end of a log without topic ids may be too low. Before Kafka 2.2 a new leader reports
	// an earlier high watermark until its followers have fetched, or have left the ISR after 10 to 15 seconds.
	electionGrace = 20 * time.Second
	// reminderInterval is the time between two log lines about a problem that lasts.
	reminderInterval = time.Minute
)

// isolatesPartitions is false if the operator wants a failed task instead.
func isolatesPartitions(c connect.Config) bool { return c.Bool(stopPartitions) }

// checksLimits is false if records may change on their way, or if the runtime is to skip the refused ones.
func checksLimits(c connect.Config) bool {
	return isolatesPartitions(c) && !c.Has("transforms") && c.String("errors.tolerance") != "all"
}

func (t *sourceTask) stop(c *cursor) {
	if c.placed {
		t.consumer.PauseFetchPartitions(map[string][]int32{c.Topic: {c.Partition}})
	}
	c.placed = false
	t.nextCheck = time.Time{}
}

// outlastsCheck reports whether a partition's error would come again after its position has been checked.
func outlastsCheck(err error) bool {
	isOfPosition := errors.Is(err, kerr.OffsetOutOfRange) || errors.As(err, new(*kgo.ErrDataLoss))
	isPassing := kerr.IsRetriable(err) && !errors.Is(err, kerr.CorruptMessage)
	return !isOfPosition && !isPassing && !kafkaclient.IsLoginRefusal(err)
}

func checksumOf(r *kgo.Record) uint32 {
	return offsets.Checksum(max(r.Timestamp.UnixMilli(), noTimestamp), r.Key, r.Value)
}

// admit returns those of some fetched records that are to be copied, and whether the cursor must stop behind them.
func (c *cursor) admit(records []*kgo.Record, now time.Time) (_ []*kgo.Record, stops bool) {
	if c.rereads {
		if records[0].Offset < c.position.Next {
			c.hasOtherRecord = checksumOf(records[0]) != c.position.Checksum
			records = records[1:]
		} else {
			// Compaction may have removed the record, but a log that was too short needs it as proof.
			c.hasOtherRecord = !c.shortSince.IsZero()
			c.lacksRecord = true
		}
		c.rereads, c.shortSince = false, time.Time{}
	}
	if c.hasOtherRecord || (c.lacksRecord && c.needsProof) {
		return nil, true
	}
	if c.limits == nil {
		return records, false
	}

	millis := now.UnixMilli()
	for i, r := range records {
		if c.limits.check(r, millis) != nil {
			c.refused = r
			return records[:i], true
		}
	}
	return records, false
}

// obstacle returns why a cursor cannot go on in its log for now, or nil.
func (c *cursor) obstacle(log offsets.Log, now time.Time) error {
	if now.Before(c.retryAt) {
		return c.readErr
	}

	if c.position.Checksum != 0 && !c.position.Cut && log.End < c.position.Next {
		if c.shortSince.IsZero() {
			c.shortSince = now
		}
		if now.Sub(c.shortSince) < electionGrace {
			return fmt.Errorf("partition %s ends before the copied offset %d; its leader may be new", c, c.position.Next-1)
		}
	}

	_, change := c.position.Check(log)
	if c.refused != nil && c.refused.Offset >= log.Start && change == nil {
		for _, at := range []time.Time{now, now.Add(-clockMargin)} {
			if err := c.limits.check(c.refused, at.UnixMilli()); err != nil {
				return fmt.Errorf("partition %s waits at offset %d, because %s refuses a record that %w. To skip such records, set errors.tolerance=all",
					c, c.refused.Offset, c.remoteTopic, err)
			}
		}
	}
	c.refused = nil
	return nil
}

// reportProblems gets one error for each partition that is not being copied.
func (t *sourceTask) reportProblems(problems []error) {
	previous := t.problem
	t.problem = ""
	var obstacle error
	if len(problems) > 0 {
		obstacle = firstOf(problems)
		t.problem = obstacle.Error()
	}
	connect.Blocked(t.task, obstacle)
	t.task.Waiting(t.problem)
	t.task.Count("failed_partition_checks", int64(len(problems)))
	if t.problem == previous && time.Now().Before(t.nextReminder) {
		return
	}

	const maxLines = 10
	for _, err := range problems[:min(len(problems), maxLines)] {
		t.task.Log().Warn("some partitions are not copied for now", "count", len(problems), "error", err)
	}
	t.nextReminder = time.Now().Add(reminderInterval)
}
