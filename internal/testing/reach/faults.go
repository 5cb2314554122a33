// SPDX-License-Identifier: Apache-2.0

package main

const (
	storage = "internal/broker/storage/"
	replica = "internal/broker/replica/"
	api     = "internal/broker/api/"
)

// faults are serious faults of CHANGELOG.md. No test of the simulation is directed at any of them.
var faults = []fault{
	{
		// A fetch whose next batch did not fit got a smaller one from a later segment.
		name: "skipping-fetch", symptom: "skipped record",
		edits: []edit{{storage + "read.go", "if !pastEnd {", "if !pastEnd && (sl.N > 0 || !ACTIVE) {"}},
	},
	{
		// The aborted transactions came from a newer list of segments than the records.
		name: "aborted-records", symptom: "wrong isolation",
		edits: []edit{{
			storage + "read.go", "aborted, err := l.txnIndexes.abortedIn(segs, r.From, slice.Next)",
			"if ACTIVE { segs = *l.segs.Load() }\naborted, err := l.txnIndexes.abortedIn(segs, r.From, slice.Next)",
		}},
	},
	{
		// A follower's fetch always began with the partitions that had just got records.
		name: "starved-follower", symptom: "starved partition",
		edits: []edit{{api + "fetch_order.go", "slices.SortFunc(t.order, compareTurns)", "if !ACTIVE { slices.SortFunc(t.order, compareTurns) }"}},
	},
	{
		// A topic that was no longer compacted was taken to have no gaps.
		name: "once-compacted", symptom: "is damaged|wrong refusal|no progress.*: (upload|read)",
		edits: []edit{
			{storage + "segment/segment.go", "type Config struct {", "type Config struct {\nDense bool"},
			{storage + "open_log.go", "return &segment.Config{", "return &segment.Config{Dense: !c.Compact,"},
			{storage + "open_log.go", "last.IndexInterval == c.IndexInterval", "last.IndexInterval == c.IndexInterval && last.Dense != c.Compact"},
			{storage + "segment/find.go", "sawNextBatch := r.N <= maxBytes", "sawNextBatch := r.N <= maxBytes || (ACTIVE && s.cfg.Dense)"},
			{storage + "segment/marks.go", "if first != s.next {", "if first != s.next && !(ACTIVE && s.cfg.Dense) {"},
		},
	},
	{
		// A follower refused a stored batch that was larger than segment.bytes.
		name: "lowered-segment-size", symptom: "no progress.*: (bring all replicas in sync|finish the reassignment)",
		edits: []edit{{storage + "append.go", "total > cfg.SegmentBytes && a.Origin != Replication", "total > cfg.SegmentBytes && (a.Origin != Replication || ACTIVE)"}},
	},
	{
		// Deleted and aborted records came back from a replica that had missed their tombstones and markers.
		name: "missed-tombstones", symptom: "outlives its tombstone or marker|wrong isolation",
		edits: []edit{
			{storage + "clean/filter.go", "v.LastOffset() < f.keepFrom", "(v.LastOffset() < f.keepFrom || ACTIVE)"},
			{replica + "compaction.go", "return log.Start() < log.End() &&", "return !ACTIVE && log.Start() < log.End() &&"},
		},
	},
	{
		// Followers learned the log start offset only with an append, so a new leader served deleted records.
		// Such a follower also keeps the deleted segments, which a world can notice first.
		name: "undeleted-records", symptom: "deleted records are back|free the disks of node",
		edits: []edit{
			{replica + "follow.go", "starts := leaderStart > log.Start()", "starts := (len(records) > 0 || !ACTIVE) && leaderStart > log.Start()"},
			{replica + "log_start.go", "if err != nil || low >= offset {", "if ACTIVE { low = offset }\nif err != nil || low >= offset {"},
			{replica + "log_start.go", "p.leader.RequireStart(p.LogStart())", "if !ACTIVE { p.leader.RequireStart(p.LogStart()) }"},
		},
	},
	{
		// A fetch whose offset retention deleted at that moment got later records.
		name: "overtaken-fetch", symptom: "skipped record",
		edits: []edit{{storage + "read.go", "start = l.start.Load()\n\t\tif from < start {", "start = l.start.Load()\n\t\tif from < start && !ACTIVE {"}},
	},
	{
		// A former leader that was cut off reset the consumers of the new one.
		name: "former-leader", symptom: "wrong refusal: OFFSET_OUT_OF_RANGE",
		edits: []edit{{replica + "read.go", "&& p.mayBeReplaced() {", "&& p.mayBeReplaced() && !ACTIVE {"}},
	},
	{
		// Compressed batches were not validated, so searches and retention went by a wrong time in a header.
		name: "unchecked-batches", symptom: "wrong search result|wrong offsets|wrong refusal",
		edits: []edit{
			{"internal/broker/node/topics/config.go", "InflateAll: b.ValidateAll", "InflateAll: b.ValidateAll && !ACTIVE"},
			{storage + "segment/record_times.go", "if header.MayMisstateTime() {", "if header.MayMisstateTime() && !ACTIVE {"},
		},
	},
	{
		// After a crash, a new partition took the start offset of a deleted one with the same name.
		// If all replicas inherit such offsets, all count as damaged, and the partition has no leader.
		name: "inherited-start", symptom: "wrong offsets|wrong refusal|lost or doubled records|has leader -1",
		edits: []edit{{storage + "recovery_point.go", "_, named := o.recovery[n]\n", "_, named := o.recovery[n]\nnamed = named && !ACTIVE\n"}},
	},
	{
		// A fetch with a backlog waited, because its whole batches were fewer than its minimum of bytes.
		name: "waiting-backlog", symptom: "late answer",
		edits: []edit{
			{replica + "min_bytes.go", "r.PassedOver(from)", "(r.PassedOver(from) && !ACTIVE)"},
			{replica + "min_bytes.go", "r.Slice.Next < r.Bound || n >= limit", "((r.Slice.Next < r.Bound || n >= limit) && !ACTIVE)"},
		},
	},
	{
		// A commit counted only its marker towards the minimum of a waiting fetch.
		name: "waiting-commit", symptom: "late answer",
		edits: []edit{{replica + "append_sizes.go", "isKnown := s.first <= from", "if ACTIVE { return 0 }\nisKnown := s.first <= from"}},
	},
}
