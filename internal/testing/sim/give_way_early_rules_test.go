// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"testing"
	"time"

	"gregor/internal/testing/overlay"
)

const (
	diskRules = "node/health/disk.go"

	earlyDiskTest = "node/health Early"
	blockedTest   = "TestSimBlockedAppends"
	rejoinTest    = "TestSimIdleFollowerRejoins"
)

// stallRules has an edit that leaves out each rule by which producers get past a stall. The paths begin in internal/broker.
var stallRules = []overlay.Rule{
	{"the setting has no tail", "storage/tail.go", "!cfg.AllButOne && l.dir", "(!cfg.AllButOne || OMITTED) && l.dir", "storage TestAllButOneAppendsWaitForNoTail"},
	{"the setting ends a tail", "storage/log.go", "c.AllButOne && !old.AllButOne", "OLD && !OMITTED", "storage TestWhatEndsATail"},
	{"appends go on while the disk catches up", "storage/all_but_one.go", "taken < catchUp.room.Load()", "OLD && !OMITTED", "storage TestAllButOneIsAdmitted"},
	{"the room shrinks", "storage/all_but_one.go", "c.room.Add(-bytes / 2)", "if !OMITTED { OLD }", "storage TestAllButOneIsAdmitted"},
	{"little room outlasts the catching up", "storage/all_but_one.go", "c.room.Store(min(c.room.Load(), 2*limit))", "if !OMITTED { OLD }", "storage TestAllButOneIsAdmitted"},
	{"the setting has its own fetchers", "replica/fetchers.go", "all <= maxDoubledLanes", "OLD && !OMITTED", "replica TestAllButOneHasItsOwn"},
	{"a changed setting changes the fetcher", "replica/partition.go", "p.reviewLane()", "if !OMITTED { OLD }", "replica TestAllButOneHasItsOwn"},
	{"a leader's append is watched", "replica/append.go", "defer p.watchAppend(false).End()", "if !OMITTED { OLD }", "replica TestAllButOneAppendsAlone"},
	{"a follower's append is watched", "replica/fetcher.go", "f.apply(x, part, &turn, now)", "if OMITTED { watch.End(); watch = storage.AppendWatch{} }\nOLD", "replica TestAllButOneAppendsAlone"},
	{"a follower's flush of its start is watched", "replica/log_start.go", "err := log.SyncLogStart()\n\t\twatch.End()", "if OMITTED { watch.End(); watch = (&Partition{}).watchAppend(false) }\nOLD", "replica TestAllButOneWatchesTheFlush"},
	{"an append must block", diskRules, "s.appendBlocks && stallsAlone", "(s.appendBlocks || OMITTED) && stallsAlone", earlyDiskTest},
	{"the disk must be worse than the others", diskRules, "stallsAlone := worse &&", "stallsAlone := (worse || OMITTED) &&", earlyDiskTest},
	{"the others' reports must be newer than the stall", diskRules, "d.pending >= stallsAloneAfter", "(OLD || OMITTED)", earlyDiskTest},
	{"late news of the others ends it", diskRules, "d.givesWayEarly.holds = false", "if !OMITTED { OLD }", earlyDiskTest},
	{"a controller resigns first", "node/health/hurry.go", "if m.State().MetadataGivesWayEarly", "OLD && !OMITTED", earlyDiskTest},
	{"the node reports at once", "node/health/hurry.go", "m.cfg.HeartbeatNow()", "if !OMITTED { OLD }", earlyDiskTest},
	{"the controller acts at once", "meta/controller/vitals.go", "if b.Vitals.GivesWayEarly()", "OLD && !OMITTED", "meta/controller GivesWayEarly"},
	{"the controller removes the replica", "../diagnose/condition/condition.go", "c.GivesWayEarly && t.AllButOne", "OLD && !OMITTED", blockedTest},
	{"other topics keep the disk", "meta/plan/give_way.go", "AllButOne: s.img.Settings(meta.TopicResource, t.Name).IsAllButOne()", "OLD || OMITTED", blockedTest},
	{"a former leader learns its successors", "meta/plan/successors.go", "if b.Vitals == nil ||", "OLD OMITTED ||", blockedTest},
	{"a former leader names its successors", "meta/for_clients.go", "if old == nil ||", "OLD OMITTED ||", "meta/plan LearnsItsSuccessor"},
	{"a former leader closes its producers' connections", "node/health.go", "if slices.ContainsFunc(topics, c.MayHaveWritten)", "OLD && !OMITTED", blockedTest},
	{"an idle follower reminds its leader", "replica/follow.go", "if !t.outOfSync.Swap(false)", "OLD || OMITTED", "replica TestAnIdleFollowerJoins"},
	{"the node has its followers remind their leaders", "node/replicas.go", "h.table.RemindLeaders()", "if !OMITTED { OLD }", rejoinTest},
	{"a shared fetcher passes a stall", "replica/admission.go", "turnBytes)), t.passesStalls)", "turnBytes)), t.passesStalls && !OMITTED)", "replica InASharedFetcher"},
}

func TestSimEachStallRuleIsNeeded(t *testing.T) {
	t.Parallel()
	overlay.Rules{Root: "../../broker", List: stallRules, Tags: "synctests", Timeout: 10 * time.Minute}.Prove(t)
}
