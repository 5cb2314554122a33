// SPDX-License-Identifier: Apache-2.0

package report

import (
	"strings"
	"testing"
)

func TestADayHasALineForEachEvent(t *testing.T) {
	run := func(p99 float64) Row {
		quiet := Event{Title: "quiet", Seconds: 10, Acknowledged: Waits{1, p99, 1234}, Read: Waits{2, 5, 9}}
		rounds := []Sample{{Events: []Event{quiet}}}
		sides := []Side{{Name: "gregor", Rounds: rounds}, {Name: "kafka", Rounds: rounds, Failure: "a record is lost"}}
		return Row{Name: "day", Title: "working day", Kind: Day, Sides: sides}
	}
	got := Table(run(3), run(4))

	for _, want := range []string{
		"| event | acknowledged: gregor | acknowledged: kafka | read: gregor | read: kafka | seconds: gregor | seconds: kafka |",
		"| quiet | 1.0 / 3.0–4.0 / 1,200 | – | 2.0 / 5.0 / 9.0 | – | 10 | – |",
		"**kafka has failed**: a record is lost",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the table lacks %q:\n%s", want, got)
		}
	}
}
