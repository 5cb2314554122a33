// SPDX-License-Identifier: Apache-2.0

package table

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/overlay"
)

// This file shows that the simulation would notice if the Writer lost one of the safety rules of
// docs/architecture/iceberg.md. It builds the package once more, with an overlay in which each rule
// can be switched off, and expects a violation without each rule.

// rule is the name of a safety rule.
type rule string

// The simulated catalog has a part in the two named rules.
const (
	noRule        rule = ""
	ruleSameHead  rule = "a commit requires its parent"
	ruleSameTable rule = "a commit requires the table's id"
)

// omission says how to leave a rule out, and where the simulation finds the consequence.
type omission struct {
	rule   rule
	hazard hazard
	// firstSeed is where the violation was last found. Beginning the search there only saves time.
	firstSeed uint64
	edits     []sourceEdit
}

// sourceEdit replaces a text that occurs once in a file. In the new text, OMITTED is true while the
// rule is left out, and OLD stands for the old text.
type sourceEdit struct{ file, old, new string }

// The last check of a sweep enforces two rules.
var skipLastSweepCheck = []sourceEdit{
	{"sweep.go", "w.now().Sub(w.Stats().LastCommit) > catalog.GiveUpAfter", "!OMITTED && OLD"},
	{"sweep.go", "!f.begun.Before(cutoff)", "!OMITTED && OLD"},
}

var omissions = []omission{
	{rule: ruleSameHead},
	{rule: ruleSameTable, hazard: dropTable, firstSeed: 2, edits: []sourceEdit{
		{"writer.go", "w.table.Metadata.UUID != t.Metadata.UUID", "OLD && !OMITTED"},
	}},
	{rule: "a commit requires its first offsets", edits: []sourceEdit{
		{"commit.go", "case stored != p.stored:", "case stored != p.stored && !OMITTED:"},
	}},
	{rule: "offsets change only with a snapshot", firstSeed: 147, edits: []sourceEdit{
		{"commit.go", "return w.writeSnapshot(", `if OMITTED && len(e.added)+len(e.removed) == 0 && e.properties != nil {
			return metadata.Change{Base: w.table.Metadata, Properties: e.properties}, nil
		}
		OLD`},
	}},
	{rule: "look for a failed commit", edits: []sourceEdit{
		{"commit.go", "w.hasSnapshot(t.snapshotID)", "OLD && !OMITTED"},
	}},
	{rule: "keep the files of a failed commit", edits: []sourceEdit{
		{"commit.go", "if attempt >= 4 {", `if key, err := w.table.Storage.Key(w.contents.expected.list); OMITTED && err == nil {
			_ = w.table.Storage.Store.Delete(ctx, key)
		}
		OLD`},
	}},
	{rule: "renew the index after another writer", firstSeed: 1, edits: []sourceEdit{
		{"contents.go", "w.isKeyed() && d.isForeign", "OLD && (!OMITTED || w.keys.lastNumber == 0)"},
		{"contents.go", "} else if w.isKeyed()", "OLD && !d.isForeign"},
	}},
	{rule: "a merge requires its inputs", edits: []sourceEdit{
		{"upkeep.go", "if isChanged", "OLD && !OMITTED"},
	}},
	{rule: "stop after a rollback", hazard: rollback, edits: []sourceEdit{
		{"lineage.go", "case isSameMarker && descentFrom(", "case OMITTED:\nOLD"},
	}},
	{rule: "stop at equality deletes", hazard: equalityDelete, firstSeed: 1, edits: []sourceEdit{
		{"contents.go", "w.contents.checkDeletes(); err != nil", "OLD && !OMITTED"},
	}},
	{rule: "stop below the log's start", hazard: retention, edits: []sourceEdit{
		{"progress.go", "case needed < l.Start", "OLD && !OMITTED"},
	}},
	{rule: "stop at a new topic", hazard: newTopic, edits: []sourceEdit{
		{"writer.go", "p.TopicID != w.options.TopicID", "OLD && !OMITTED"},
	}},
	{rule: "stop after missing tombstones", hazard: logCompaction, edits: []sourceEdit{
		{"progress.go", "case mayLackTombstones", "OLD && !OMITTED"},
	}},
	{rule: "stop at a key in two partitions", hazard: newPartitioner, edits: []sourceEdit{
		{"moved_keys.go", "earlier == unknownPartition", "OLD || OMITTED"},
	}},
	{rule: "store deleted keys", hazard: overtakingDelete, firstSeed: 1, edits: []sourceEdit{
		{"deleted_keys.go", "if w.deleted.unstored.Bytes() > 0", "OLD && !OMITTED"},
	}},
	{rule: "delete only our own files", edits: []sourceEdit{
		{"sweep.go", "if isOwn &&", "isOwn = isOwn || (OMITTED && path.Ext(o.Name) == \".parquet\")\nOLD"},
	}},
	{rule: "delete only old files", edits: append([]sourceEdit{
		{"sweep.go", "isOwn && begun.Before(cutoff)", "isOwn && (begun.Before(cutoff) || OMITTED)"},
	}, skipLastSweepCheck...)},
	{rule: "delete only files that are in no snapshot", edits: []sourceEdit{
		{"sweep.go", "delete(old, path.Base(s.ManifestList))", "if OMITTED && s.ID != t.Metadata.CurrentSnapshotID { continue }\nOLD"},
	}},
	{rule: "delete nothing after an unreadable manifest", edits: []sourceEdit{
		{"sweep.go", "manifest.ReadList)\n\t\tif err != nil", "OLD && !OMITTED"},
		{"sweep.go", "manifest.Locations(b, m) })\n\t\t\tif err != nil", "OLD && !OMITTED"},
	}},
	{rule: "give up old files", firstSeed: 3, edits: []sourceEdit{
		{"commit.go", "w.now().Sub(t.began) > catalog.GiveUpAfter", "OLD && !OMITTED"},
	}},
	{rule: "commit before deleting", firstSeed: 1, edits: skipLastSweepCheck},
	{rule: "keep tagged snapshots", edits: []sourceEdit{
		{"upkeep.go", "return expirable(w.table.Metadata,", "m := *w.table.Metadata\nif OMITTED { m.Refs = nil }\nreturn expirable(&m,"},
	}},
}

// omitsFile is added by the overlay. Only the simulation's tasks leave a rule out, not its other writers.
const omitsFile = `package table

func (w *Writer) omits(r rule) bool {
	c, isTask := w.options.Catalog.(simCatalog)
	return isTask && c.s.omitted == r
}
`

func TestSimulationFindsEachRuleThatIsLeftOut(t *testing.T) {
	const test = "TestRunsThatNeedARule"
	rules := overlay.Rules{Added: overlay.Files{"omits_test.go": omitsFile}, Timeout: 20 * time.Minute}
	for _, o := range omissions {
		rules.List = append(rules.List, overlay.Rule{Name: string(o.rule), Test: test})
		for _, e := range o.edits {
			// The switch belongs to one simulation, so that one process can compare runs with and without a rule.
			edited := strings.ReplaceAll(e.new, "OMITTED", fmt.Sprintf("w.omits(%q)", o.rule))
			rules.List = append(rules.List, overlay.Rule{Name: string(o.rule), File: e.file, Old: e.old, New: edited, Test: test})
		}
	}
	rules.Prove(t)
}

// For each rule, this test searches for a run that has a violation without the rule. It repeats that run with the rules
// that the process has, so it passes with all rules, and fails if one is left out.
func TestRunsThatNeedARule(t *testing.T) {
	name, isInOverlay := overlay.OmittedRule()
	if !isInOverlay {
		t.Skip("only the build with the overlay can leave out a rule")
	}

	omitted := rule(name)
	for _, o := range omissions {
		if omitted != noRule && omitted != o.rule {
			continue
		}
		seed := findViolation(t, o)
		if s := simulate(t, seed, o.hazard, omitted); s.violation != nil {
			t.Log(s.report())
			t.Fatalf("seed %d: %.300v", seed, s.violation)
		}
	}
}

func findViolation(t *testing.T, o omission) (seed uint64) {
	for seed = o.firstSeed; seed < o.firstSeed+400; seed++ {
		if s := simulate(t, seed, o.hazard, o.rule); s.violation != nil {
			return seed
		}
	}
	t.Fatalf("400 runs without the rule %q have found no violation", o.rule)
	return 0
}
