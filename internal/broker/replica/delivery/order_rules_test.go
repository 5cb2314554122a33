// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/overlay"
	"gregor/internal/testing/seeds"
)

// These are the packages and the names of the tests that must notice a missing rule.
const (
	windowTest   = "./inflight TestSimWindow"
	scanTest     = "./delivery TestScanKeys"
	scheduleTest = "./delivery/integration TestOrderObeysSchedulesOnlyWithTheirSetting"
	levelTest    = "../meta/plan TestOrderByKeyNeedsItsLevel"
)

// orderRules has an edit that leaves out each safety rule of the order by key. Paths are relative to
// package replica. docs/architecture/share-partitions.md explains the rules.
var orderRules = []struct{ name, file, old, new, test string }{
	{"outcomes are stored first", "inflight/order.go", " && w.IsStored(r.outcome)", "", windowTest},
	{"loaded keys are unknown", "inflight/order.go", "known: w.start", "known: w.end", windowTest},
	{"delayed records are learned", "inflight/order.go", "; r.state.done() {", "; r.state.done() || r.state == Available && !r.until.IsZero() {", windowTest},
	{"archiving records are learned", "inflight/order.go", "; r.state.done() {", "; r.state.done() || r.state == Archiving {", windowTest},
	{"unknown keys are not delivered", "inflight/acquire.go", "s.Last = min(s.Last, w.order.known-1)", "", windowTest},
	{"every outcome frees the key", "inflight/window.go", "s.done() && w.order != nil", "s == Acknowledged && w.order != nil", windowTest},
	{"unreadable records wait", "inflight/order.go", "return earlier > 0", "return false", windowTest},
	{"unreadable records hold back", "inflight/order.go", "!r.isNext || afterEveryKey", "!r.isNext", windowTest},
	{"damaged batches are unreadable", "delivery/scan_keys.go", "v.LastOffset(), Key: inflight.EveryKey", "v.LastOffset()", scanTest},
	{"deleted records hold back", "inflight/order.go", "o.holdAllUntil(r.write, r.last)", "", windowTest},
	{"trimmed records are unreadable", "inflight/window.go", ", Key: EveryKey", "", windowTest},
	{"a change learns locked records", "inflight/order.go", "; r.state.done() {", "; r.state.done() || r.state == Acquired {", windowTest},
	{"a change waits for the write", "inflight/order.go", "w.order.holdAllUntil(w.needed, w.start-1)", "", windowTest},
	{"the level is needed", "../meta/plan/level.go", "config.Groups.RequiredLevel(name, value)", "0", levelTest},
	{"schedules need their setting", "delivery/acquire.go", "count, f.settings.Schedule", "count, f.settings.Schedule || f.settings.Ordered", scheduleTest},
}

// The edits are always checked against the source. Only make sim and the first block of a soak compile them.
func TestSimEachOrderRuleIsNeeded(t *testing.T) {
	compiles := false
	for seed := range seeds.All(t, 0, 2000) {
		compiles = compiles || (seed == 0 && !testing.Short())
	}

	for _, r := range orderRules {
		files := overlay.Files{r.file: string(assert.Must(os.ReadFile("../" + r.file)))}
		assert.NoError(t, files.Apply(nil, r.file, r.old, r.new))
		if !compiles {
			continue
		}

		pkg, test, _ := strings.Cut(r.test, " ")
		run := exec.CommandContext(t.Context(), "go", "test", "-C", "..", "-vet=off", "-overlay", assert.Must(files.Write(t.TempDir())),
			"-run=^"+test+"$", pkg)
		output, _ := run.CombinedOutput() // The output tells a failed test from a failed build.
		t.Logf("without the rule that %s: %.180q", r.name, output)
		assert.Equal(t, test+" fails without the rule that "+r.name, strings.Contains(string(output), "--- FAIL: "+test), true)
	}
}
