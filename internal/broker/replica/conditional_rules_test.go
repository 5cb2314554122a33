// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/testing/overlay"
)

const misuseTest = "TestConditionalMisuseIsRefusedWithItsReason"

// appendRules has an edit that leaves out each safety rule of docs/architecture/keys-append.md, and the test that must then fail.
var appendRules = []overlay.Rule{
	{"duplicates come first", "append.go", "n := len(v)", "if OMITTED && a.Refusal != nil { return Result{}, a.Refusal }\nOLD",
		"TestConditionsComeAfterDuplicatesAndSequences"},
	{"a retry is compared", "append.go", "if res.Duplicate", "OLD && !OMITTED", "TestARetryIsComparedAlsoAfterAFailover"},
	{"uncommitted records count", "conditional.go", "from = max(from, p.LogStart())", "OLD\nif OMITTED { upTo = min(upTo, p.hw.Load()) }",
		"TestConditionsSeeUncommittedRecords"},
	{"earlier records of the batch count", "verdict/judge.go", "case c.overtaken", "OLD && !OMITTED",
		"verdict TestConditionsSeeEarlierRecordsOfTheBatch"},
	{"the newest records are searched under the lock", "conditional.go", "b.search.err\n\tif err == nil", "OLD && !OMITTED",
		"TestConditionsSeeAnAppendThatIsUnderWay"},
	{"every append takes the lock", "append.go", "if p.config.Load().Keys.Conditional()", "OLD && (!OMITTED || len(b.conditions) > 0)",
		"TestConditionsSeeAnAppendThatIsUnderWay"},
	{"a new epoch starts the search again", "conditional.go", "epoch != b.search.epoch || p.KeyHistory() != b.search.history",
		"(OLD) && !OMITTED", "TestConditionsAreSearchedAgainInANewEpoch"},
	{"an expired conflict starts the search again", "conditional.go", "c.Last < start", "OLD && !OMITTED",
		"TestConditionsAreSearchedAgainWhenAConflictExpires"},
	{"a conflict names the log end", "conditional.go", "seen := Result{", "if OMITTED { end = p.hw.Load() }\nOLD",
		"TestConditionsSeeUncommittedRecords"},
	{"a conflict waits for the commit", "../api/produce.go", "errors.AsType[*replica.Conflict](err); ok", "OLD && !OMITTED",
		"../api TestAConflictIsAnsweredOnceTheWinnerIsCommitted"},
	{"an offset beyond the end is misuse", "verdict/judge.go", "c.Expected >= end", "OLD && !OMITTED",
		"verdict TestAConditionNamesTheLastRetainedRecord"},
	{"a deposed leader says so", "conditional.go", "if p.mayBeReplaced()", "OLD && !OMITTED", "TestConditionsBeyondTheEndOfADeposedLeader"},
	{"an unindexed range is undecided", "conditional.go", "!gap.IsEmpty() {", "OLD\nif OMITTED { return nil }",
		"TestConditionsWaitForAMissingRun"},
	{"a lost range is undecided", "conditional.go", "loss != nil {", "OLD\nif OMITTED { continue }",
		"TestConditionsKnowOfALossWithoutAMarker"},
	{"candidates are confirmed", "conditional.go", "offset == c.Expected", "(OLD || OMITTED)", "TestConditionsGiveEachOffsetOneSuccessor"},
	{"compacted ranges are confirmed", "conditional.go", "!p.log.Load().MayBeCompacted(offset+1)", "(OLD || OMITTED)",
		"TestConditionsAfterCompactionAndRetention"},
	{"tiered records count", "conditional.go", "if from >= upTo {", "if OMITTED { from = max(from, p.Log().Start()) }\nOLD",
		"TestConditionsOnTieredKeysHoldUpNobody"},
	{"groups are whole", "verdict/batch.go", "g.found != g.count", "OLD && !OMITTED", "verdict TestGroupsAreWhole"},
	{"the headers are removed", "conditional_check.go", "b.view, err =", "if OMITTED { return nil }\nOLD",
		"TestConditionsAreCheckedAndRemovedInEveryCodec"},
	{"compressed batches are opened", "append.go", "rules.InflateAll || isConditional", "OLD && !OMITTED",
		"TestConditionsAreCheckedAndRemovedInEveryCodec"},
	{"no transactions", "conditional_check.go", "v.Attributes().Transactional()", "OLD && !OMITTED", misuseTest},
	{"a key has one partition", "conditional_check.go", "c.Partitions > 1", "OLD && !OMITTED", misuseTest},
	{"other topics refuse the headers", "conditional_check.go", "!c.Keys.Conditional()", "OLD && !OMITTED", misuseTest},
	{"conditions need acks=all", "conditional_check.go", "acks != -1", "OLD && !OMITTED", misuseTest},
	{"conditions need idempotence", "conditional_check.go", "!v.HasProducerID()", "OLD && !OMITTED", misuseTest},
	{"conditions need the right to read", "conditional_check.go", "!rights.MayRead(p.topic)", "OLD && !OMITTED",
		"TestConditionsNeedTheRightToRead"},
}

func TestSimEachAppendRuleIsNeeded(t *testing.T) {
	overlay.Rules{List: appendRules}.Prove(t)
}
