// SPDX-License-Identifier: Apache-2.0

package storage

import "slices"

// A log with new names or a new epoch checkpoint needs about three syncs of its own. The first
// records of a topic with 1,000 partitions therefore take most of a second on a volume with 3,000
// operations a second, and so do 1,000 partitions that roll together. In one commit, those syncs
// would hold up every other producer of the directory for that long.
//
// So such logs take turns. A commit takes the first few of them, and puts the others back at the
// front of the queue, unchanged. All other logs are part of every commit, and wait for one turn at
// most.

const (
	// logsPerTurn is how many logs with new files one commit takes.
	logsPerTurn = 32
	// queueShareOfTurn makes a turn at least this fraction of the queue, because every commit looks
	// at each postponed log again.
	queueShareOfTurn = 100
)

// makeJobs fills c.jobs with the jobs of the queued logs that have work and are not postponed. It
// returns the bytes of the postponed logs that count for the backlog.
func (c *committer) makeJobs(logs []*Log) (postponedBytes int64) {
	c.jobs = c.jobs[:0]
	places := max(logsPerTurn, len(logs)/queueShareOfTurn)
	var postponed []*Log
	postponeLocked := func(l *Log) {
		postponed = append(postponed, l)
		if l.cfg.Load().Durable {
			postponedBytes += l.commits.bytes
		}
	}

	c.catchUp.beginStep(c.dir.backlog.most.Load())
	for _, l := range logs {
		l.mu.Lock()
		switch {
		case !l.commits.due():
		case c.catchUp.postponesLocked(l):
			postponeLocked(l)
		case !l.takesTurnsLocked():
			c.jobs = append(c.jobs, l.newCommitJobLocked())
		case places > 0:
			places--
			c.jobs = append(c.jobs, l.newCommitJobLocked())
		default:
			postponeLocked(l)
		}
		l.mu.Unlock()
	}
	c.catchUp.jobsMade()

	if len(postponed) > 0 {
		c.requeueFirst(postponed)
		c.wakeUp()
	}
	return postponedBytes
}

// takesTurnsLocked reports whether the log's next commit may be postponed. The metadata log never
// waits for a turn, because elections and heartbeats depend on its commits.
func (l *Log) takesTurnsLocked() bool {
	hasNewFiles := l.commits.newNames || l.epochsDueLocked(l.end.Load())
	return hasNewFiles && !l.cfg.Load().Reserve
}

// requeueFirst puts logs at the front of the queue, also those that an append has queued again since
// the commit began. A busy log would otherwise lose its place at every commit.
func (c *committer) requeueFirst(logs []*Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range logs {
		l.queued = false
	}
	others := slices.DeleteFunc(c.queue, func(l *Log) bool { return !l.queued })

	for _, l := range logs {
		l.queued = true
	}
	c.queue = slices.Concat(logs, others)
}
