// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"testing"
	"time"

	"gregor/internal/testing/overlay"
)

const (
	leaveRules = "meta/plan/leave_isr.go"

	leaveHistories = "meta/plan TestAllButOneHistories"
	leaveCases     = "meta/plan TestWhichRequestsToLeaveMakeACandidate"
	outageTest     = "TestSimCandidatesAfterOutages"
)

// leavingRules has an edit that leaves out each rule for the replicas that ask to leave the ISR. The paths begin in internal/broker.
var leavingRules = []overlay.Rule{
	{"a failed disk makes a candidate", leaveRules, "|| r == LeaveDiskFailed", "|| (r == LeaveDiskFailed && !OMITTED)", leaveHistories},
	{"a broker names its failed disk", "node/full_disks.go", "return plan.LeaveDiskFailed", "if OMITTED { return plan.LeaveUnexplained }\nOLD", outageTest},
	{"a full disk makes a candidate", leaveRules, ":= r == LeaveDiskFull", ":= (r == LeaveDiskFull && !OMITTED)", "meta/plan TestAFullDiskMakesACandidate"},
	{"a damaged log makes no candidate", leaveRules, "if isIntact", "if OMITTED && r == LeaveLogDamaged { isIntact = true }\nOLD", leaveCases},
	{"a request without a reason makes no candidate", leaveRules, "\treturn LostEnd\n", "if OMITTED && r == LeaveUnexplained { return LostUnflushed }\nOLD", leaveCases},
	{"other topics have no candidates", leaveRules, "&& hasCandidates", "&& (hasCandidates || OMITTED)", "meta/plan TestOtherTopicsHaveNoCandidate"},
	{
		"a replica that leaves while commits go on is no candidate", leaveRules, "; changed {",
		"OLD\nif OMITTED && loss == LostUnflushed && !next.InSync(broker) && len(next.Candidates) == 0 { next.Candidates = []int32{broker} }", leaveHistories,
	},
	{
		"a replica that had left before is no candidate", leaveRules, "\t\tp := t.Partition(a.Partition)\n",
		"OLD\nif OMITTED && p != nil && !p.InSync(broker) && len(p.ELR) == 0 { late := *p; late.ELR = []int32{broker}; p = &late }\n", leaveCases,
	},
}

func TestSimEachRuleForLeavingIsNeeded(t *testing.T) {
	t.Parallel()
	overlay.Rules{
		Root: "../../broker", List: leavingRules, Tags: "synctests", Timeout: 20 * time.Minute,
		Seeds: map[string]int{leaveHistories: 2000},
	}.Prove(t)
}
