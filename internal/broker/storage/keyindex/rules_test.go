// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"testing"

	"gregor/internal/testing/overlay"
)

// indexRules has an edit that leaves out each safety rule of docs/architecture/keys.md, and the test that must then fail.
var indexRules = []overlay.Rule{
	{"runs are committed", "plan.go", "next := min(committed, t.Next)", "OLD\nif OMITTED { next = t.Next }", "TestRunsHoldOnlyCommittedOffsets"},
	{"the topic is checked", "files.go", "r.Topic != c.Topic", "(OLD && !OMITTED)", "TestRunsOfAnotherHistoryAreNotLoaded"},
	{"the epoch is checked", "files.go", "r.LastEpoch != epoch", "OLD && !OMITTED", "TestRunsOfAnotherHistoryAreNotLoaded"},
	{"the end is checked", "files.go", "r.Next > b.End", "OLD && !OMITTED", "TestRunsOfAnotherHistoryAreNotLoaded"},
	{"removals are durable", "files.go", "return fsys.SyncDir(x.dir)", "if OMITTED { return nil }\nOLD", "TestRemovedRunsDoNotReturnAfterAPowerCut"},
	{"merges are cancelled", "merge.go", "!hasRun(pieces, p.run)", "OLD && !OMITTED", "TestATruncationCancelsWorkUnderWay"},
	{"indexing is cancelled", "job.go", "history == j.history", "OLD || OMITTED", "TestATruncationCancelsWorkUnderWay"},
	{"pages are checked", "run.go", "!= r.checksum(p, number)", "OLD && !OMITTED", "TestADamagedPageDropsItsRun"},
	{"lost records are marked", "table.go", "== missing.Compacted", "OLD || OMITTED", "TestUnknownRecordsAreCandidatesForEveryKey"},
	{"the store may have more", "types.go", "e.sparseFrom < b.LocalStart", "OLD && !OMITTED", "TestTheStoreMayHaveWhatLocalCompactionRemoved"},
	{"tiered records count", "find.go", "b := j.source.Bounds()", "OLD\nif OMITTED { b.Start = b.LocalStart }", "TestTheStoreMayHaveWhatLocalCompactionRemoved"},
	{"a truncation invalidates", "../truncate.go", "change, err = l.beginRewrite(off, math.MaxInt64)", "if !OMITTED { OLD }", "../../replica TestKeyIndexForgetsTruncatedRecords"},
	{"emptying invalidates", "../truncate.go", "change, err := l.beginRewrite(0, math.MaxInt64)", "next := int64(math.MaxInt64)\nif OMITTED { next = 0 }\nchange, err := l.beginRewrite(0, next)", "../../replica TestKeyIndexForgetsTruncatedRecords"},
	{"a recovery invalidates", "../load.go", "!isCatalogued || l.End() != end", "(OLD) && !OMITTED", "../../replica TestKeyIndexForgetsWhatRecoveryHasLost"},
	{"a repair invalidates", "../repair.go", "change, err := g.l.beginRewrite(", "if OMITTED { next = 0 }\nOLD", "../../replica TestKeyIndexLearnsOfRepairs"},
	{"a filled gap invalidates", "../split_segment.go", "change, err := l.beginRewrite(old.Base(), next)", "upTo := next\nif OMITTED { upTo = 0 }\nchange, err := l.beginRewrite(old.Base(), upTo)", "../../replica TestKeyIndexLearnsOfFilledGaps"},
}

func TestSimEachIndexRuleIsNeeded(t *testing.T) {
	overlay.Rules{List: indexRules}.Prove(t)
}
