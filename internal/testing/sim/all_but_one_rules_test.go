// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/overlay"
	"gregor/internal/testing/seeds"
)

const (
	brokerFolder = "../../broker"

	commitRule    = "replica/partition/all_but_one.go"
	electionRules = "meta/plan/candidates.go"
	decisions     = "meta/plan/isr_and_leader.go"

	ruleTest     = "partition TestAllButOneCommitsExactly"
	followerTest = "replica TestAllButOne"
	storageTest  = "storage TestAllButOne"
	planTest     = "plan AllButOne|Candidate"
	clusterTest  = "sim TestSimAllButOneCases"
)

// allButOneRules has an edit that leaves out each rule of gregor.flush.replicas=all-but-one, and the package and the tests
// of which one must then fail. In the new text, OLD stands for the old text, and OMITTED is true while the rule is left out.
var allButOneRules = []struct{ name, file, old, new, test string }{
	{"only topics with the setting leave a disk out", commitRule, "!l.config.AllButOne", "OLD && !OMITTED", ruleTest},
	{"every member has written", commitRule, "to = min(to, p.end, max(lowest, p.flushed))", "if OMITTED { to = min(to, max(lowest, p.flushed)) } else { OLD }", ruleTest},
	{"only one member is left out", commitRule, "lowest = min(lowest, p.flushed)", "if !OMITTED { OLD }", ruleTest},
	{"the leader may be left out", commitRule, "to, lowest := l.end, l.flushed", "OLD\nif OMITTED { to = lowest }", ruleTest},
	{"a joining replica flushes", commitRule, "case l.awaits(p, now)", "OLD && !OMITTED", "partition TestAllButOneLetsASlower"},
	{"the ISR is above its minimum", commitRule, "settled > l.minISR()", "(OLD || OMITTED)", ruleTest},
	{"the minimum is at least two", commitRule, "l.minISR() >= 2", "(OLD || OMITTED)", ruleTest},
	{"added replicas do not count", commitRule, "!slices.Contains(l.state.Adding, r)", "OLD || OMITTED", ruleTest},
	{"a replica joins by its flushed end", "replica/partition/leader.go", "return pos >= l.hw && pos >= l.epochStart", "if OMITTED { pos = p.end }\nOLD", "partition TestSimManyReplicas"},
	{"a fetcher runs no commit", "replica/flush_notices.go", "if f.allButOne > 0", "OLD && !OMITTED", followerTest},
	{"a fetcher passes a stall with all topics", "replica/fetcher.go", "passesStalls: f.allButOne > 0", "OLD && !OMITTED", followerTest},
	{"a leader has room in a stall", "replica/admission.go", "|| p.config.Load().Log.AllButOne", "|| (p.config.Load().Log.AllButOne && !OMITTED)", followerTest},
	{"only a stall has room", "storage/all_but_one.go", "b.limit.IsStall(b.committing.Load(), time.Since(since))", "OLD || OMITTED", storageTest},
	{"the disk catches up in steps", "storage/all_but_one.go", "if !c.isUnderWay()", "OLD || OMITTED", storageTest},
	{"storage acts only on flushed records", "storage/log.go", "if l.cfg.Load().AllButOne", "OLD && !OMITTED", storageTest},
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
}

// The edits are always checked against the source. Only make sim and the first block of a soak take the time to compile them.
func TestSimEachAllButOneRuleIsNeeded(t *testing.T) {
	t.Parallel()
	files := overlay.Files{}
	for _, r := range allButOneRules {
		folder := path.Dir(r.file)
		files[folder+"/omitted.go"] = "package " + path.Base(folder) + `; import "os"; var omittedRule = os.Getenv("OMITTED_RULE")`
		edited := strings.NewReplacer("OLD", r.old, "OMITTED", fmt.Sprintf("(omittedRule == %q)", r.name)).Replace(r.new)
		assert.NoError(t, files.Apply(os.DirFS(brokerFolder), r.file, r.old, edited))
	}

	for seed := range seeds.All(t, 0, 2000) {
		if seed == 0 && !testing.Short() {
			omitEachAllButOneRule(t, assert.Must(files.Write(t.TempDir())))
		}
	}
}

func omitEachAllButOneRule(t *testing.T, overlayFile string) {
	programs := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-tags=synctests", "-overlay", overlayFile,
		"-o", programs+"/", "./replica/partition", "./replica", "./storage", "./meta/plan", "../testing/sim")
	build.Dir = brokerFolder
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build with the overlay: %v\n%s", err, output)
	}

	passes := func(test, omitted string) bool {
		name, pattern, _ := strings.Cut(test, " ")
		program := filepath.Join(programs, name+".test")
		run := exec.CommandContext(t.Context(), program, "-test.timeout=20m", "-test.failfast", "-test.run="+pattern)
		run.Env = append(os.Environ(), "OMITTED_RULE="+omitted, "SEED=", "SEED_BLOCK=", "SEEDS=")
		if test == clusterTest {
			run.Env = append(run.Env, fmt.Sprint("SEEDS=", len(stallCases)*stallCaseCost))
		}
		output, err := run.CombinedOutput()
		t.Logf("%s without %q: %q", test, omitted, output[max(len(output)-300, 0):])
		return err == nil
	}
	isTried := map[string]bool{}
	for _, r := range allButOneRules {
		if !isTried[r.test] {
			isTried[r.test] = true
			assert.Equal(t, r.test+" passes with all rules", passes(r.test, ""), true)
		}
		if passes(r.test, r.name) {
			t.Errorf("%s passes without the rule that %s", r.test, r.name)
		}
	}
}
