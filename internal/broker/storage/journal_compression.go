// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/journal"
	"gregor/internal/protocol/batch"
)

// This file decides which of the journal's commits are compressed.
//
// The problem. The journal writes each record a second time. At the limit of the disk's bandwidth,
// compressing that copy raises the throughput. Below the limit it only costs CPU time.
//
// Compressing while writes are slow does not work. Compression makes the writes quick, so it would
// turn itself off, and on again, several times a second. Compressing until the load falls does not
// work either: if another program has slowed the disk for a moment, compression would never end.
//
// The steps:
//
//  1. A period of compression begins when uncompressed writes have been slow (excessTime), and have
//     taken the time leastBusy in total. Slow writes within a period are ignored.
//  2. Two small, quick writes in a row show that no producer is waiting, and clear both sums. So
//     a disk that often stalls, but catches up in between, is not at its limit.
//  3. After the period, commits are uncompressed until they show the limit again. Under full load
//     the first slow write does.
//  4. If the limit returns soon, the next period is twice as long, up to a minute. So a lasting
//     limit is rarely tested, and a brief one costs little.
//  5. A period ends early if the load falls by a third from the period's busiest second, or pauses.
//
// For example, a volume of 125 MB/s takes 62 MB/s of records without compression. A load of 70 MB/s
// is compressed for 0.25, 0.5, 1 and up to 60 seconds at a time. If it falls to 40 MB/s, compression
// ends within two seconds.

const (
	shortestCompression = 250 * time.Millisecond
	longestCompression  = time.Minute
	// leastBusy is longer than the backlog of a few stalls lasts.
	leastBusy = 400 * time.Millisecond
	// sameLimitWithin is the time after a period in which slow writes mean that the limit has lasted.
	sameLimitWithin = 2 * time.Second
	// loadWindow is the time over which the load is averaged.
	loadWindow = time.Second

	// leastCompressedBytes is the size below which a commit's time depends on the latency alone.
	leastCompressedBytes = 32 << 10
	// mostSkippedCommits bounds the commits between two attempts on records that do not shrink.
	mostSkippedCommits = 64
)

// compressionPeriods decides when compression is wanted. The zero value means that it is not.
type compressionPeriods struct {
	excess excessTime
	// busy is the time of the uncompressed writes since the producers last caught up.
	busy time.Duration
	// lastWasLight is set if the last write was small and quick.
	lastWasLight bool
	// until is when the last period ends, and length is how long that period is.
	until  time.Time
	length time.Duration

	// windowBytes counts the bytes before compression since windowBegan. peakLoad is the highest
	// rate of a window in this period, in bytes a second.
	windowBegan time.Time
	windowBytes int64
	peakLoad    float64
}

func (p *compressionPeriods) active(now time.Time) bool { return now.Before(p.until) }

// noteWrite takes a write to the journal with its size before compression, and the latency of the journal's disk.
func (p *compressionPeriods) noteWrite(now time.Time, w transfer, latency time.Duration) {
	excess := w.excess(latency)
	if latency >= fastDiskLatency { // Unlike a direct commit, a compressed one needs no pause.
		excess += gatherLatencies * max(latency, latencyFloor)
	}
	large := largeWriteBytes(max(latency, latencyFloor))

	wasLight := p.lastWasLight
	p.lastWasLight = excess <= 0 && w.bytes < large/2
	if wasLight && p.lastWasLight {
		p.excess, p.busy = 0, 0
	}

	if began := now.Add(-w.took); p.active(began) {
		p.noteLoad(now, w.bytes)
		return
	}
	p.busy += min(w.took, leastBusy/4) // One stall proves nothing.
	isDelayed := excess > 0 && w.bytes < large
	if isDelayed || !p.excess.add(excess) || p.busy < leastBusy {
		return
	}

	if now.Sub(p.until) > sameLimitWithin {
		p.length = 0
	}
	p.length = min(max(2*p.length, shortestCompression), longestCompression)
	p.until = now.Add(p.length)
	p.windowBegan, p.windowBytes, p.peakLoad = now, 0, 0
}

func (p *compressionPeriods) noteLoad(now time.Time, bytes int64) {
	p.windowBytes += bytes
	window := now.Sub(p.windowBegan)
	if window < loadWindow {
		return
	}

	load := float64(p.windowBytes) / window.Seconds()
	p.windowBegan, p.windowBytes = now, 0
	p.peakLoad = max(p.peakLoad, load)
	if load < p.peakLoad*2/3 || window > 2*loadWindow {
		p.length, p.until = 0, now
	}
}

// journalCompressor compresses the commits that are worth it. committer.committing guards it.
type journalCompressor struct {
	periods compressionPeriods
	// leastBytes is the size of the uncompressed batches from which a commit is worth an attempt.
	leastBytes int
	// skip commits are left out before the next attempt. backoff doubles with each attempt in a row that fails.
	skip, backoff int
	out           journal.Buffer
}

func (c *journalCompressor) isWorthAnAttempt(e *entries) bool {
	return e.plainBytes >= max(c.leastBytes, e.batchBytes/4)
}

// wouldShrink tries compression on a commit that is already written.
func (c *journalCompressor) wouldShrink(e *entries) bool {
	return c.isWorthAnAttempt(e) && e.buffer.CompressInto(&c.out)
}

// compress returns the buffer to write, which is valid until the compressor is used again.
func (c *journalCompressor) compress(now time.Time, e *entries) *journal.Buffer {
	if !c.periods.active(now) || !c.isWorthAnAttempt(e) {
		return &e.buffer
	}
	if c.skip > 0 {
		c.skip--
		return &e.buffer
	}

	if !e.buffer.CompressInto(&c.out) {
		c.skip, c.backoff = c.backoff, min(2*c.backoff+1, mostSkippedCommits)
		return &e.buffer
	}
	c.backoff = 0
	return &c.out
}

// plainBytesOf returns the size of those of the whole batches in b that have no compression of their own.
func plainBytesOf(b []byte) (plain int) {
	for len(b) > 0 {
		v := batch.View(b)
		if v.Attributes().Codec() == batch.None {
			plain += v.Size()
		}
		b = b[v.Size():]
	}
	return plain
}

// AllowJournalCompression is called when no release that lacks compressed commits may run on this
// node any more. It does not wait for the disk.
func (d *Dir) AllowJournalCompression() {
	if !d.journal.compressionAllowed.Swap(true) {
		d.journal.wakeUp()
	}
}

// markCompression makes earlier releases refuse the directory before the first commit is
// compressed. Only the checkpointer calls it, when the journal exists.
func (d *Dir) markCompression() error {
	k := &d.journal
	if !k.compressionAllowed.Load() || k.compressionMarked.Load() {
		return nil
	}

	var err error
	if d.journalDisk == nil { // They refuse the mark of a journal on another disk anyway.
		err = d.markJournal(compressedJournal)
	}
	k.compressionMarked.Store(err == nil)
	if vfs.IsNoSpace(err) || vfs.IsShortage(err) {
		return nil // Checkpoints must go on. The next round tries again.
	}
	return err
}

// mayCompressLocked is false while the checkpoints are far behind. The journal then fills up as it
// does without compression, which bounds both the unsynced records and the work of a replay.
func (k *dirJournal) mayCompressLocked() bool {
	return k.compressionMarked.Load() && k.live.bytes < k.size
}
