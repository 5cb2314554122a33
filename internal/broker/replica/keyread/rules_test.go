// SPDX-License-Identifier: Apache-2.0

package keyread

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/overlay"
	"gregor/internal/testing/seeds"
)

// The tests that must fail, each with its package.
const (
	fullScan  = "keyread TestPagesEqualAFullScan"
	loss      = "keyread TestLostRecordsAreAnError"
	damage    = "replica TestReadByKeyNeverPassesOverDamage"
	overtaken = "replica TestReadByKeyBeginsAgainWhenItIsOvertaken"
	newLeader = "replica TestReadByKeyAwaitsTheStartOfTheEpoch"
	tiered    = "tier TestReadByKeyDownloadsOnlyItsChunksAndTogether"
)

// rules has the safety rules of docs/architecture/keys-read.md, and the edits of package replica that leave them out.
// In the new text, OLD stands for the old text, and KEPT is false while the rule is left out.
var rules = []struct{ name, file, old, new, test string }{
	{"keys are compared", "keyread/filter.go", "!bytes.Equal(r.Key, s.Key)", "(OLD && KEPT)", fullScan},
	{"aborted records are left out", "keyread/filter.go", "isAborted(v, aborted)", "OLD && KEPT", fullScan},
	{"markers are left out", "keyread/filter.go", "v.Attributes().Control()", "OLD && KEPT", fullScan},
	{"unindexed ranges are scanned", "keyread/search.go", "for step :=", "if !KEPT && !span.IsEmpty() { s.pass(span.First, span.Next) }\nOLD", fullScan},
	{"a placeholder is a loss", "keyread/filter.go", "case isFiller", "OLD && KEPT", loss},
	{"a gap is a loss", "keyread/search.go", "return s.passMissing(missing.Between(", "if !KEPT { s.pass(first, next); return nil }\nOLD", loss},
	{"a gap in the store is a loss", "missing.go", "return missing.Classify(facts)", "if !KEPT { facts.CompactedBelow++ }\nOLD", "replica TestReadByKeyNoticesAGapInTheStore"},
	{"a noted loss counts in a compacted log", "missing.go", "!r.Overlaps(searched)", "OLD || !KEPT", "replica TestReadByKeyKnowsOfALossAfterAMove"},
	{"recent bytes are checked too", "key_read_log.go", "from >= k.log.Start()", "OLD && KEPT", "replica TestReadByKeySurvivesDamageAtEachByte"},
	{"a new leader waits", "key_read.go", "hw < role.inherited", "OLD && KEPT", newLeader},
	{"only the leader answers", "key_read.go", "r.CurrentLeaderEpoch, true", "OLD && KEPT", newLeader},
	{"uploaded records count", "key_read.go", "source.scansForward =", "if !KEPT { q.From = max(q.From, log.Start()) }\nOLD", tiered},
	{"an election overtakes", "key_read.go", "p.role.Load().epoch != role.epoch", "OLD && KEPT", overtaken},
	{"retention overtakes", "key_read.go", "start > res.LogStart", "OLD && KEPT", overtaken},
	{"compaction overtakes", "key_read.go", "p.cleanerMaySee(log, res.Bound)", "OLD && KEPT", overtaken},
}

// Every run checks that the edits fit the source. Only make sim and the first block of a soak compile them.
func TestSimEachReadRuleIsNeeded(t *testing.T) {
	const declaration = `; import "os"; var omittedReadRule = os.Getenv("OMITTED_RULE")`
	files := overlay.Files{"omitted.go": "package replica" + declaration, "keyread/omitted.go": "package keyread" + declaration}
	for _, r := range rules {
		edit := strings.NewReplacer("OLD", r.old, "KEPT", fmt.Sprintf("(omittedReadRule != %q)", r.name)).Replace(r.new)
		assert.NoError(t, files.Apply(os.DirFS(".."), r.file, r.old, edit))
	}

	for seed := range seeds.All(t, 0, 2000) {
		if seed != 0 || testing.Short() {
			continue
		}
		dir := t.TempDir()
		output, err := exec.CommandContext(t.Context(), "go", "-C", "..", "test", "-c", "-vet=off", "-o", dir,
			"-overlay", assert.Must(files.Write(dir)), ".", "./keyread", "../tier").CombinedOutput()
		if err != nil {
			t.Fatalf("build with the overlay: %v\n%s", err, output)
		}

		for _, r := range rules {
			assert.Equal(t, r.test+" fails with all rules", fails(t, dir, r.test, ""), false)
			assert.Equal(t, r.test+" fails without the rule that "+r.name, fails(t, dir, r.test, r.name), true)
		}
	}
}

func fails(t *testing.T, dir, test, omitted string) bool {
	program, name, _ := strings.Cut(test, " ")
	run := exec.CommandContext(t.Context(), filepath.Join(dir, program+".test"), "-test.timeout=5m", "-test.run=^"+name+"$")
	run.Env = append(os.Environ(), "OMITTED_RULE="+omitted, "SEED=", "SEEDS=")
	output, _ := run.CombinedOutput()
	return strings.Contains(string(output), "--- FAIL: "+name)
}
