// SPDX-License-Identifier: Apache-2.0

package group

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
	"gregor/internal/testing/assert"
)

func TestTooLargeGroupIsReportedUntilItRecovers(t *testing.T) {
	t.Parallel()
	for kind, begin := range map[string]func() (r *rig, rebalance func()){
		"classic": func() (*rig, func()) {
			r := readersOfATopic["classic"](t, 2)
			return r, func() { r.joinClassic(subscribe("in"), 0, 1) }
		},
		"consumer": func() (*rig, func()) {
			r := readersOfATopic["consumer"](t, 2)
			return r, func() { r.beater("app", "two", "in").beat() }
		},
		"streams": func() (*rig, func()) {
			r := newStreamsRig(t, 2)
			r.settle(r.thread("one", "p"))
			return r.rig, func() { _ = r.thread("two", "q").beat() }
		},
	} {
		r, rebalance := begin()
		isReported := func(after time.Duration) bool { return r.s.Report(r.now.Add(after))[0].RefusedBytes > 0 }
		r.fail = kerr.NotEnoughReplicas
		rebalance()
		assert.Equal(t, kind+": reported after another error", isReported(0), false)

		r.fail = kerr.RecordListTooLarge
		rebalance()
		assert.Equal(t, kind+": reported", isReported(0), true)
		assert.Equal(t, kind+": reported much later", isReported(tooLargeMemory), false)

		r.fail = nil
		rebalance()
		assert.Equal(t, kind+": reported after the limit was raised", isReported(0), false)
	}
}

func TestTooLargeGroupIsLoggedOnceAMinute(t *testing.T) {
	t.Parallel()
	e := &entry{id: "app"}
	var notes []coord.Note
	for second := range int64(120) {
		r := e.watchSize(coord.Result{Records: []coord.Record{{Value: make([]byte, 99)}}})
		notes = append(notes, r.OnCommitted(time.Unix(second, 0), false, kerr.RecordListTooLarge).Notes...)
	}
	if len(notes) != 2 || notes[0].Subject != "app" || !strings.Contains(notes[0].Reason, "99 bytes; raise max.message.bytes") {
		t.Errorf("the notes are %+v, want two with the group, its size and the setting", notes)
	}
}
