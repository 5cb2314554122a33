// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"
	"strings"
	"testing"
)

func TestComparisonsOfRows(t *testing.T) {
	o, err := parse("-side", "old ./old")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"defaults":   "gregor/old gregor/kafka gregor/kafka-flush gregor/floor old/kafka old/kafka-flush old/floor",
		"behind":     "gregor/old gregor/kafka gregor/kafka-flush old/kafka old/kafka-flush",
		"from-start": "gregor/old gregor/kafka old/kafka",
		"start":      "gregor/old gregor/kafka old/kafka",
		"catch-up":   "gregor/old gregor/kafka old/kafka",
		"overlay":    "gregor/old gregor-overlayfs/gregor old-overlayfs/old",
		"appends-8":  "gregor/old gregor/kafka-flush gregor/bookkeeper gregor/bookkeeper-eager old/kafka-flush old/bookkeeper old/bookkeeper-eager",
	} {
		var pairs []string
		for _, c := range comparisons(sidesOf(rowNamed(name), 1, o.sides)) {
			pairs = append(pairs, c.Side+"/"+c.Against)
		}
		if got := strings.Join(pairs, " "); got != want {
			t.Errorf("comparisons of %s = %s, want %s", name, got, want)
		}
	}
}

func TestOnlyVolumesHaveASideWithASecondVolume(t *testing.T) {
	o, err := parse("-sides", "gregor-unsynced,gregor-two-volumes")
	if err != nil {
		t.Fatal(err)
	}
	for disk, want := range map[string]int{localDisk: 1, "volume": 2} {
		r := rowNamed("json")
		r.disk = disk
		if got := sidesOf(r, 1, o.sides); len(got) != want || got[0].journalVolume {
			t.Errorf("sides on %s = %+v, want %d that begin with gregor-unsynced", disk, got, want)
		}
	}
}

func TestOnlyThreeNodesHaveASideThatLeavesADiskOut(t *testing.T) {
	o, err := parse("-sides", "gregor,gregor-all-but-one", "-side", "old-all-but-one ./old")
	if err != nil {
		t.Fatal(err)
	}
	for nodes, want := range map[int][]string{1: {""}, 3: {"", "all-but-one", "all-but-one"}} {
		var got []string
		for _, s := range sidesOf(rowNamed("defaults"), nodes, o.sides) {
			got = append(got, s.topicConfigs()["gregor.flush.replicas"])
		}
		if !slices.Equal(got, want) {
			t.Errorf("gregor.flush.replicas of the sides on %d nodes = %q, want %q", nodes, got, want)
		}
	}
}

func TestTurnsAlternate(t *testing.T) {
	for round, want := range [][]int{{0, 1, 2}, {2, 1, 0}, {0, 1, 2}} {
		if got := turns(3, round); !slices.Equal(got, want) {
			t.Errorf("order in round %d = %v, want %v", round, got, want)
		}
	}
}

func TestAllSidesOnlyInNamedRows(t *testing.T) {
	o, err := parse("-sides", "gregor,gregor-unsynced,kafka,kafka-flush", "-all-sides-in", "defaults")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"defaults": 4, "lz4": 2} {
		if got := o.sidesChosenFor(rowNamed(name)); len(got) != want {
			t.Errorf("the row %s has %d sides, want %d", name, len(got), want)
		}
	}
	if _, err := parse("-all-sides-in", "lunch"); err == nil {
		t.Error("a row that does not exist was accepted")
	}
}
