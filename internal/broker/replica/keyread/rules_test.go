// SPDX-License-Identifier: Apache-2.0

package keyread

import (
	"testing"

	"gregor/internal/testing/overlay"
)

// These tests must fail. Their folders are relative to package replica.
const (
	fullScan  = "TestPagesEqualAFullScan"
	loss      = "TestLostRecordsAreAnError"
	damage    = ". TestReadByKeyNeverPassesOverDamage"
	overtaken = ". TestReadByKeyBeginsAgainWhenItIsOvertaken"
	newLeader = ". TestReadByKeyAwaitsTheStartOfTheEpoch"
	tiered    = "../tier TestReadByKeyDownloadsOnlyItsChunksAndTogether"
)

// rules has the safety rules of docs/architecture/keys-read.md, and the edits of package replica that leave them out.
var rules = []overlay.Rule{
	{"keys are compared", "keyread/filter.go", "!bytes.Equal(r.Key, s.Key)", "(OLD && !OMITTED)", fullScan},
	{"aborted records are left out", "keyread/filter.go", "isAborted(v, aborted)", "OLD && !OMITTED", fullScan},
	{"markers are left out", "keyread/filter.go", "v.Attributes().Control()", "OLD && !OMITTED", fullScan},
	{"unindexed ranges are scanned", "keyread/search.go", "for step :=", "if OMITTED && !span.IsEmpty() { s.pass(span.First, span.Next) }\nOLD", fullScan},
	{"a placeholder is a loss", "keyread/filter.go", "case isFiller", "OLD && !OMITTED", loss},
	{"a gap is a loss", "keyread/search.go", "return s.passMissing(missing.Between(", "if OMITTED { s.pass(first, next); return nil }\nOLD", loss},
	{"a gap in the store is a loss", "missing.go", "return missing.Classify(facts)", "if OMITTED { facts.CompactedBelow++ }\nOLD", ". TestReadByKeyNoticesAGapInTheStore"},
	{"a noted loss counts in a compacted log", "missing.go", "!r.Overlaps(searched)", "OLD || OMITTED", ". TestReadByKeyKnowsOfALossAfterAMove"},
	{"recent bytes are checked too", "key_read_log.go", "from >= k.log.Start()", "OLD && !OMITTED", ". TestReadByKeySurvivesDamageAtEachByte"},
	{"a new leader waits", "key_read.go", "hw < role.inherited", "OLD && !OMITTED", newLeader},
	{"only the leader answers", "key_read.go", "r.CurrentLeaderEpoch, true", "OLD && !OMITTED", newLeader},
	{"uploaded records count", "key_read.go", "source.scansForward =", "if OMITTED { q.From = max(q.From, log.Start()) }\nOLD", tiered},
	{"an election overtakes", "key_read.go", "p.role.Load().epoch != role.epoch", "OLD && !OMITTED", overtaken},
	{"retention overtakes", "key_read.go", "start > res.LogStart", "OLD && !OMITTED", overtaken},
	{"compaction overtakes", "key_read.go", "p.cleanerMaySee(log, res.Bound)", "OLD && !OMITTED", overtaken},
}

func TestSimEachReadRuleIsNeeded(t *testing.T) {
	overlay.Rules{Root: "..", List: rules}.Prove(t)
}
