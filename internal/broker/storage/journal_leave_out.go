// SPDX-License-Identifier: Apache-2.0

package storage

import "gregor/internal/broker/storage/journal"

// A log often gets entries before it turns out to need a direct commit: its part becomes large, the
// buffer of entries becomes full, or the log rolls. Those entries would be a second copy of bytes that
// the same commit syncs in their segment, so the committer takes them out before the journal's write.
//
// Only the entries from before the log's job are left out. The job does not cover later appends, and
// the next commit relies on their entries:
//
//	appends   a   b   c (no entry)  │ job │  d  │ take
//	synced    a   b   c
//	journal                                  d
//
// The journal and the segment are then exactly as if a and b had never had entries, like c. A crash
// before the sync can lose a to d, none of which is acknowledged or below a durable point. The journal
// gets a point above d only in a later commit, which is after the sync.

// recordEntry describes an entry that has batches.
type recordEntry struct {
	log  *Log
	span journal.Span
	// file is an index of entries.files.
	file int
	// These sizes are the entry's shares of the sums in entries and entryFile.
	batchBytes, plainBytes, cachedBytes int32
}

// count adds an entry to the sums with the sign 1, and subtracts it with the sign -1.
func (e *entries) count(r recordEntry, sign int) {
	e.batchBytes += sign * int(r.batchBytes)
	e.plainBytes += sign * int(r.plainBytes)
	e.files[r.file].bytes += int64(sign) * int64(r.cachedBytes)
}

// entriesEndLocked returns a place in the next commit that lies between the log's present entries and
// its later ones. It returns 0 if that commit has no entry of the log.
func (l *Log) entriesEndLocked() int {
	k := &l.dir.journal
	k.mu.Lock()
	defer k.mu.Unlock()
	if l.commits.lastEntry != k.filling.ticket {
		return 0
	}
	return k.filling.buffer.End()
}

// leaveOut removes the entries whose bytes the direct jobs sync. It may be called once for a commit.
func (e *entries) leaveOut(direct []commitJob) {
	ends := map[*Log]int{}
	for i := range direct {
		if j := &direct[i]; j.entriesEnd > 0 {
			ends[j.log] = j.entriesEnd
		}
	}
	if len(ends) == 0 {
		return
	}

	var synced []journal.Span
	for _, r := range e.records {
		if r.span.UpTo <= ends[r.log] {
			synced = append(synced, r.span)
			e.count(r, -1)
		}
	}
	e.buffer.Remove(synced)
}
