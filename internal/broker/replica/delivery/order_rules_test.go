// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"testing"

	"gregor/internal/testing/overlay"
)

// These are the packages and the names of the tests that must notice a missing rule.
const (
	windowTest   = "inflight TestSimWindow"
	scanTest     = "TestScanKeys"
	scheduleTest = "delivery/integration TestOrderObeysSchedulesOnlyWithTheirSetting"
)

// orderRules has an edit that leaves out each safety rule of the order by key. Paths are relative to
// package replica. docs/architecture/share-partitions.md explains the rules.
var orderRules = []overlay.Rule{
	{"outcomes are stored first", "inflight/order.go", "w.IsStored(r.outcome)", "(OLD || OMITTED)", windowTest},
	{"loaded keys are unknown", "inflight/order.go", "known: w.start, counts: map[Key]int32{}}", "OLD\nif OMITTED { w.order.known = w.end }", windowTest},
	{"delayed records are learned", "inflight/order.go", "; r.state.done()", "OLD || (OMITTED && r.state == Available && !r.until.IsZero())", windowTest},
	{"archiving records are learned", "inflight/order.go", "; r.state.done()", "OLD || (OMITTED && r.state == Archiving)", windowTest},
	{"unknown keys are not delivered", "inflight/acquire.go", "s.Last = min(s.Last, w.order.known-1)", "if !OMITTED { OLD }", windowTest},
	{"every outcome frees the key", "inflight/window.go", "s.done() && w.order != nil", "OLD && (!OMITTED || s == Acknowledged)", windowTest},
	{"unreadable records wait", "inflight/order.go", "return earlier > 0", "OLD && !OMITTED", windowTest},
	{"unreadable records hold back", "inflight/order.go", "!r.isNext || afterEveryKey", "OLD && !OMITTED", windowTest},
	{"damaged batches are unreadable", "delivery/scan_keys.go", "s.addKey(inflight.KeySpan{Last: v.LastOffset(), Key: inflight.EveryKey})", "if OMITTED { s.addKey(inflight.KeySpan{Last: v.LastOffset()}) } else { OLD }", scanTest},
	{"deleted records hold back", "inflight/order.go", "o.holdAllUntil(r.write, r.last)", "if !OMITTED { OLD }", windowTest},
	{"trimmed records are unreadable", "inflight/window.go", "w.learn(KeySpan{Last: logStart - 1, Key: EveryKey})", "if OMITTED { w.learn(KeySpan{Last: logStart - 1}) } else { OLD }", windowTest},
	{"a change learns locked records", "inflight/order.go", "; r.state.done()", "OLD || (OMITTED && r.state == Acquired)", windowTest},
	{"a change waits for the write", "inflight/order.go", "w.order.holdAllUntil(w.needed, w.start-1)", "if !OMITTED { OLD }", windowTest},
	{"schedules need their setting", "delivery/acquire.go", "p.service.decoded, f.settings.Schedule", "OLD || OMITTED", scheduleTest},
}

func TestSimEachOrderRuleIsNeeded(t *testing.T) {
	overlay.Rules{Root: "..", List: orderRules, Seeds: map[string]int{windowTest: 2000}}.Prove(t)
}
