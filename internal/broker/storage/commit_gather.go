// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync"
	"time"

	"gregor/internal/broker/storage/journal"
	"gregor/internal/broker/storage/segment"
)

// This file has the commits of a slow disk at its limit, which write each record once (pace.Direct).
//
// The problem. A direct commit costs a disk operation for each log, and a commit of the file system's
// journal. It beats the journal only if it is large, and if little time passes until the producers can
// send again. New pages of the page cache would be much of that time. But a write that bypasses the
// page cache must consist of whole blocks, and a log seldom ends with a block. Zeroes up to the end of
// that block would put bytes into the file that change later.
//
// The steps:
//
//  1. The committer waits until the requests in flight have arrived (pace.Gathering).
//  2. The bytes behind each log's last whole block, its remainder, become an entry of the journal.
//  3. The whole blocks of all logs are written from their tails at the same time.
//  4. The segments are synced while the journal is written. The records are durable after both.
//
// The remainder stays in the tail, and the next commit writes it with the log's next block. Until then
// it is like any other bytes of a live entry: a checkpoint writes it to the segment, and so does a replay.
//
// For example, a log of 100,000 bytes gets 80,000 more. The commit writes the bytes from 98,304 to
// 176,128 to the segment, and the last 3,872 bytes to the journal.
//
// A log without a tail, or with a reader that is behind, goes through the page cache as in any other
// direct commit. It still gains from step 1.
//
// One thread starts all writes of step 3, with O_DIRECT and Linux AIO. These rules also apply:
//
//   - Records are acknowledged after both the syncs and the journal's write. If the journal is full, the
//     remainders are written to the segments, which are synced again. Reason: neither write is complete without
//     the other.
//   - The remainder comes with the durable point from before its commit. Reason: the replay takes the topic id
//     from a point, and writes nothing into the folder of another topic. The new point is true only after the
//     sync.
//   - On ext4, a file gets its new size just before the write. Reason: ext4 makes a write that extends a file
//     synchronous. A crash in between leaves zeroes above the durable point, which recovery removes. Readers
//     get these bytes from the tail meanwhile, and Linux drops any zeroes that it has read ahead when the write
//     ends.
//   - Small parts use the journal, and after a commit of only small parts, none waits. Reason: a write to the
//     journal costs the same for any number of logs.
//   - A fast disk never takes these steps. Reason: the wait makes it slower.
//
// File systems without O_DIRECT have no tails.
//
// These alternatives are not used:
//
//   - Padding the last block with zeroes: the file would have bytes that change later, and would need a
//     truncation before every other use.
//   - Writing the remainder through the page cache: each log would need two disk operations.
//   - A goroutine for each write, which is used only if the system refuses AIO: twelve writes take 3.4 ms
//     instead of 2.0 ms on two cores, and more than three times the CPU time.
//   - One shared file as the only store: it helps 1,000 partitions, but is a second storage engine, and gives
//     up Kafka's files.
//   - Sending every third commit through the journal: the throughput falls to 0.89.
//   - Syncing the segments one after another or all at once, and setting a file's size far ahead: the
//     throughput stays the same.

// gather takes step 1. Writers that wait for admission end it, because their requests cannot arrive.
func (c *committer) gather() {
	wanted, b := c.speed.gathering.Load(), &c.dir.backlog
	if wanted == nil {
		return
	}

	late := time.NewTimer(time.Until(wanted.Until))
	defer late.Stop()
	for b.queued.Load() < wanted.Bytes && !b.closed.Load() {
		select {
		case <-c.wake:
		case <-late.C:
			return
		}
	}
}

// journalRemainderLocked takes step 2 for a log whose commit is direct only because its bytes have no entries.
// It returns the blocks for step 3, or none if the commit has to write all bytes to the segment.
func (l *Log) journalRemainderLocked() segment.Blocks {
	if l.dir.committer.speed.gathering.Load() == nil || l.tail.current == nil || l.handle == nil {
		return segment.Blocks{}
	}

	blocks, remainder, ok := l.tail.current.Divide()
	entry := journal.Entry{Log: l.dirName, Segment: l.active.Base(), Position: uint32(blocks.End), Bytes: remainder}
	// The replay needs a point for the log's topic id (replayGate). The log's end would be no true point, because
	// the journal may become durable before the blocks do.
	ok = ok && l.journalPointLocked(l.flushed.Load())
	if !ok || !l.addEntryLocked(l.handle, entry, journal.Checksum(0).Add(remainder), 0) {
		return segment.Blocks{}
	}
	return blocks
}

// hasRemainder reports whether the job needs its entry in the journal, although it is direct.
func (j commitJob) hasRemainder() bool { return j.blocks.Tail != nil }

// writeJobTails takes step 3, and writes the whole tails of the other direct jobs.
func writeJobTails(direct []commitJob) error {
	var blocks []segment.Blocks
	err := writeTails(direct, func(j commitJob) *segment.Tail {
		if !j.hasRemainder() {
			return j.tail
		}
		blocks = append(blocks, j.blocks)
		return nil
	})
	if err != nil {
		return err
	}
	return segment.WriteBlocks(blocks)
}

// writeJournalAndSync takes step 4. If the journal drops the entries, their files have the remainders
// afterwards, and must be synced again.
func (c *committer) writeJournalAndSync(taken *entries, direct []commitJob) (journalResult, error) {
	var syncs sync.WaitGroup
	var syncErr error
	syncs.Go(func() { syncErr = c.dir.syncJobs(direct) })
	result, err := c.writeJournal(taken, true)
	syncs.Wait()
	if err != nil {
		return result, err
	}
	return result, syncErr
}
