// SPDX-License-Identifier: Apache-2.0

package main

import "testing"

func TestEveryEntityHasTwentyEvents(t *testing.T) {
	const events, perStep = 2000, 200
	var stepped []int
	for offset := range events {
		stepped = append(stepped, entityInSteps(offset, perStep))
	}
	for name, order := range map[string][]int{"scattered": scatter(events), "in turns": rotate(events), "in steps": stepped} {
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
	for name, accepts := range map[string]func(expected, last int64) bool{
		"correct":          func(expected, last int64) bool { return expected == last },
		"ignores none":     func(expected, last int64) bool { return expected == last || expected == none },
		"checks only none": func(expected, _ int64) bool { return expected != none },
		"refuses all":      func(_, _ int64) bool { return false },
	} {
		last := int64(7)
		w := writer{map[int]int64{0: last}, func(_ int, expected int64) (int64, error) {
			if !accepts(expected, last) {
				return 0, errConflict
			}
			last++
			return last, nil
		}}
		if err := w.checkConditions(); (err == nil) != (name == "correct") {
			t.Errorf("%s: the check returns %v", name, err)
		}
	}
}
