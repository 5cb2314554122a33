// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"testing"
	"time"

	"gregor/internal/testing/overlay"
)

const (
	commitRule    = "replica/partition/all_but_one.go"
	electionRules = "meta/plan/candidates.go"
	decisions     = "meta/plan/isr_and_leader.go"
	changeRules   = "meta/plan/flush_replicas.go"

	ruleTest     = "replica/partition TestAllButOneCommitsExactly"
	followerTest = "replica TestAllButOne"
	storageTest  = "storage TestAllButOne"
	planTest     = "meta/plan AllButOne|Candidate"
	clusterTest  = "TestSimAllButOneCases"
	markTest     = "meta AllButOne"
	configTest   = "node/topics AllButOne"
)

// allButOneRules has an edit that leaves out each rule of gregor.flush.replicas=all-but-one, and the package and the tests
// of which one must then fail. The paths begin in internal/broker.
var allButOneRules = []overlay.Rule{
	{"only topics with the setting leave a disk out", commitRule, "!l.config.AllButOne", "OLD && !OMITTED", ruleTest},
	{"every member has written", commitRule, "to = min(to, p.written(), max(lowest, p.flushed))", "if OMITTED { to = min(to, max(lowest, p.flushed)) } else { OLD }", ruleTest},
	{"only one member is left out", commitRule, "lowest = min(lowest, p.flushed)", "if !OMITTED { OLD }", ruleTest},
	{"the leader may be left out", commitRule, "to, lowest := l.end, l.flushed", "OLD\nif OMITTED { to = lowest }", ruleTest},
	{"a joining replica flushes", commitRule, "case l.awaits(p, now)", "OLD && !OMITTED", "replica/partition TestAllButOneLetsASlower"},
	{"the ISR is above its minimum", commitRule, "settled > l.minISR()", "(OLD || OMITTED)", ruleTest},
	{"the minimum is at least two", commitRule, "l.minISR() >= 2", "(OLD || OMITTED)", ruleTest},
	{"added replicas do not count", commitRule, "!slices.Contains(l.state.Adding, r)", "OLD || OMITTED", ruleTest},
	{"a replica joins by its flushed end", "replica/partition/leader.go", "return pos >= l.hw && pos >= l.epochStart", "if OMITTED { pos = p.end }\nOLD", "replica/partition TestSimManyReplicas"},
	{"a fetcher runs no commit", "replica/flush_notices.go", "if f.allButOne > 0", "OLD && !OMITTED", followerTest},
	{"a fetcher passes a stall with all topics", "replica/fetcher.go", "passesStalls: f.allButOne > 0", "OLD && !OMITTED", followerTest},
	{"a leader has room in a stall", "replica/admission.go", "|| p.config.Load().Log.AllButOne", "|| (p.config.Load().Log.AllButOne && !OMITTED)", followerTest},
	{"only a stall has room", "storage/all_but_one.go", "b.limit.IsStall(b.committing.Load(), time.Since(since))", "OLD || OMITTED", storageTest},
	{"the disk catches up in steps", "storage/all_but_one.go", "if !c.isUnderWay()", "OLD || OMITTED", storageTest},
	{"storage acts only on flushed records", "storage/log.go", "if l.cfg.Load().EverAllButOne", "OLD && !OMITTED", storageTest},
	{"a truncation is durable", "storage/truncate.go", "if err = s.Sync(); err == nil {", "if OMITTED {} else OLD", "storage TestSimCrash|TestSimJournal$"},
	{"an unclean stop is a loss", "meta/plan/brokers.go", "if !clean {", "if !clean && !OMITTED {", clusterTest},
	{"a failed start hides no loss", "storage/close.go", "if d.unreported.forbidsCleanStop() || (", "if g, _ := d.Generation(); OMITTED { d.brokerEpoch.Store(g.BrokerEpoch) } else OLD", clusterTest},
	{"a failed directory is a loss", electionRules, "b != nil && !dirOnline(b, target.Dir(r))", "OLD && !OMITTED", planTest},
	{"a marked member is not elected", decisions, "slices.Contains(p.Marked, id)", "(OLD && !OMITTED)", planTest},
	{"a marked member stays in the ISR", electionRules, "if len(next.Marked) == 0", "OLD || OMITTED", planTest},
	{"a marked member counts at the next election", decisions, "lost(r) != LostNothing || !slices.Contains(target.Replicas, r)", "OLD || (OMITTED && slices.Contains(target.Marked, r))", planTest},
	{"a candidate is not in the ELR", electionRules, "next.ELR = without(next.ELR, lacksEnd)", "if !OMITTED { OLD }", clusterTest},
	{"candidates cease at the minimum", decisions, "\t\telr = nil\n", "OLD\nif OMITTED { elr = next.Candidates }\n", planTest},
	{"candidates cease when the minimum is lowered", "meta/plan/minisr.go", "len(p.ELR)+len(p.Candidates) == 0", "OLD || (OMITTED && len(p.ELR) == 0)", planTest},
	{"two candidates elect a leader", decisions, "best != meta.NoLeader", "OLD && !OMITTED", clusterTest},
	{"two candidates must report", electionRules, "if reported < 2", "OLD && !OMITTED", clusterTest},
	{"the better candidate leads", electionRules, "isBetterCandidate(*end, *best.end)", "(OLD && !OMITTED)", clusterTest},
	{"the last leader is not elected alone", decisions, "last = nil //", "if !OMITTED { last = nil } //", clusterTest},

	// These are the rules for turning the setting on and off.
	{"the rules for elections outlast the setting", changeRules, "return img.EverAllButOne(topic)", "if OMITTED { return img.Settings(meta.TopicResource, topic).IsAllButOne() }; OLD", clusterTest},
	{"commits follow the setting and not the mark", "node/topics/config.go", "c.Log.EverAllButOne, c.Log.Durable = true, true", "c.Log.AllButOne = c.Log.AllButOne || OMITTED; OLD", clusterTest},
	{"the end of the setting marks the topic", "meta/all_but_one.go", "if r.Type != TopicResource", "OLD || OMITTED", markTest},
	{"a snapshot has the mark", "meta/snapshot.go", "if t.wasAllButOne", "OLD && !OMITTED", markTest},
	{"a jump to a snapshot shows the mark", "meta/all_but_one.go", "if d.Old.EverAllButOne(name) != d.New.EverAllButOne(name)", "OLD && !OMITTED", markTest},
	{"a marked topic's log stays durable", "node/topics/config.go", "if img.EverAllButOne(name)", "OLD && (t.AllButOne || !OMITTED)", configTest},
	{"storage follows the mark", "storage/log.go", "return min(hw, max(l.flushed.Load(), l.start.Load()))", "if OMITTED && !l.cfg.Load().AllButOne { return hw }; OLD", storageTest},
	{"the stored high watermark follows the mark", "storage/epochs.go", "if l.cfg.Load().EverAllButOne", "OLD && (l.cfg.Load().AllButOne || !OMITTED)", storageTest},
	{"the refusals follow the mark", changeRules, "if will || everAllButOne(img, r.Name)", "if will || (everAllButOne(img, r.Name) && !OMITTED)", planTest},
	{"a mirror does not get the setting", changeRules, "if s.img.Importing(t.Name)", "OLD && !OMITTED", planTest},
	{"only a durable topic gets the setting", changeRules, `if config.IsFalse(s.setting(t, "gregor.durable"))`, "OLD && !OMITTED", planTest},
	{"no reassignment is under way", changeRules, "case isReassigning(p)", "OLD && !OMITTED", planTest},
	{"every partition has a leader", changeRules, "case p.Leader == meta.NoLeader", "OLD && !OMITTED", planTest},
	{"no partition has an ELR", changeRules, "case len(p.ELR)+len(p.Candidates) > 0", "OLD && !OMITTED", planTest},
	{"every partition has its new minimum", changeRules, "case len(p.ISR) < int(minISR)", "OLD && !OMITTED", planTest},
	{"every partition is large enough", changeRules, "s.defaultSetting(setMinISR)); err != nil", "OLD && !OMITTED", planTest},
	{"an earlier process counts by its flushed end", commitRule, "if !p.eligible()", "OLD && !OMITTED", "replica/partition TestAllButOneIgnores"},
	{"the leader knows the brokers before the setting", "replica/partition.go", "if c.Log.AllButOne {", "if c.Log.AllButOne && !OMITTED {", followerTest},
	{"the log knows the setting before its leader", "replica/partition.go", "log.Config().AllButOne", "(OLD || OMITTED)", followerTest},
	{"a fetcher learns of the setting", "replica/partition.go", "if c.Log.EverAllButOne &&", "OLD !OMITTED &&", followerTest},
}

func TestSimEachAllButOneRuleIsNeeded(t *testing.T) {
	t.Parallel()
	overlay.Rules{
		Root: "../../broker", List: allButOneRules, Tags: "synctests", Timeout: 20 * time.Minute,
		Seeds: map[string]int{clusterTest: len(stallCases) * stallCaseCost},
	}.Prove(t)
}
