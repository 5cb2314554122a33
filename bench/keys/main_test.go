// SPDX-License-Identifier: Apache-2.0

package main

import "testing"

func TestEveryEntityHasTwentyEvents(t *testing.T) {
	const events, perStep = 2000, 200
	var stepped []int
	for offset := range events {
		stepped = append(stepped, entityInSteps(offset, perStep))
	}
	for name, order := range map[string][]int{"scattered": scatter(events), "in steps": stepped} {
		counts := make([]int, events/eventsPerEntity)
		for _, entity := range order {
			counts[entity]++
		}
		for entity, count := range counts {
			if count != eventsPerEntity {
				t.Errorf("%s: entity %d has %d events, want %d", name, entity, count, eventsPerEntity)
			}
		}
	}
	for entity, want := range lastPositions(stepped) {
		if got := lastInSteps(entity, perStep); got != want {
			t.Errorf("entity %d: got the last offset %d, want %d", entity, got, want)
		}
	}
}

func TestRatiosAreFormedWithinRounds(t *testing.T) {
	c := costs{server: []float64{20, 30, 400}, client: []float64{5}, elapsed: []float64{7}}
	got := c.row("side", costs{server: []float64{10, 30, 100}})
	if want := "| side | 30 | 2.00 (1.00–4.00) | 5 | 7 |"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestIgnoredConditionsAreNoticed(t *testing.T) {
	for _, answer := range []error{nil, errConflict} {
		w := writer{appendAfter: func(int, int64) (int64, error) { return 0, answer }}
		if err := w.checkConditions(); (err == nil) == (answer == nil) {
			t.Errorf("a system answers a false condition with %v, and the check returns %v", answer, err)
		}
	}
}
