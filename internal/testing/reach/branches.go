// SPDX-License-Identifier: Apache-2.0

package main

// branches are rare, and a mistake in them would lose or alter records. A long run of TestSimModel must reach each.
var branches = []branch{
	// Limits.
	{"a batch did not fit", storage + "read.go", "if err != nil || r.N == 0 {"},
	{"a follower's response was full", api + "fetch_replica.go", "case p.result.Bound > p.offset:"},
	{"a follower's response exceeded a segment", replica + "follow.go", "if size > 0 && size+int64(len(v)) > limit {"},

	// Reads that something overtakes.
	{"a segment was gone during a search for aborts", storage + "aborted.go", "case errors.Is(err, fs.ErrNotExist) && !slices.Equal(segs, *x.log.segs.Load()):"},
	{"a segment was renamed during a read", storage + "segment/segment.go", "// Renamed meanwhile."},
	{"a former leader was asked beyond its end", replica + "read.go", "&& p.mayBeReplaced() {"},

	// Tails.
	{"a tail took an append", storage + "segment/tail.go", "func (t *Tail) append(b []byte) bool {"},
	{"the pool of tails was empty", storage + "segment/tail.go", "if !pool.extendLocked(t, added.upTo) {"},
	{"a tail lost a piece to another append", storage + "segment/tail_pool.go", "func (p *Pool) evictLocked(t *Tail) {"},
	{"a tail was written in the background", storage + "segment/tail.go", "func (t *Tail) WriteDue() {"},
	{"a read came from a tail", storage + "read.go", "if view != nil {"},
	{"a tail ended by itself", storage + "tail.go", "if t.current != nil && t.current.Ended() {"},
	{"a kill dropped a tail", storage + "tail_writer.go", "func (w *tailWriter) dropAll() {\n\tfor _, t := range w.all() {"},

	// Compaction.
	{"the cleaner's map was full", storage + "clean/clean.go", "if errors.Is(err, errMapFull) {"},
	{"a record was beyond the cleaner's map", storage + "clean/filter.go", "case offset > f.keys.latest:"},
	{"compaction emptied a batch", storage + "clean/filter.go", "case records == 0:"},
	{"a follower had missed tombstones", replica + "compaction.go", "if log != nil && p.missesTombstones(log, part.Compaction) {"},
	{"a read began in a gap", storage + "segment/find.go", "if before.pos >= 0 {"},

	// Truncation and deletion.
	{"a follower was behind the leader's start", replica + "follow.go", "case end < leaderStart, end > leaderEnd:"},
	{"a follower truncated below its start", replica + "follow.go", "if cut <= log.Start() {"},
	{"a reader's log diverged", replica + "read.go", "if end != nil {"},
	{"all records were deleted", replica + "offsets.go", "if offset == HighWatermarkOffset {"},
	{"retention deleted the active segment", storage + "retention.go", "if n == len(segs) {"},

	// Restarts.
	{"a retried batch was a duplicate", storage + "producer/producer.go", "if m.LastSeq == last && m.FirstSeq() == first {"},
	{"an offset index was missing", storage + "segment/find.go", "h, err := s.cfg.Files.Acquire(s.Path(IndexSuffix))\n\tif errors.Is(err, fs.ErrNotExist) {"},
	{"an active segment's indexes were rebuilt", storage + "segment/indexes.go", "s.times.Store(t)\n\t\treturn nil\n\t}"},
	{"a move was resumed", replica + "move.go", "for _, n := range d.Futures() {"},
	{"a move was cancelled", replica + "move.go", "func (m *movers) cancel(v *move) {"},

	// Tiered storage.
	{"a read came from the store", replica + "tiered_read.go", "if cold.Slice.N > 0 || cold.Slice.Next <= r.From {"},
}
