// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"strings"
	"testing"
)

// run has one row on the local disk, and the same on a volume. Kafka takes 10 CPU-seconds in each round.
func run(cpu ...float64) Results {
	local := Row{
		Title: "load", Kind: Throughput, Nodes: 1,
		Sides: []Side{
			{Name: "gregor", Rounds: rounds(cpu...)}, {Name: "old", Rounds: rounds(20, 20, 20)}, {Name: "kafka", Rounds: rounds(10, 10, 10)},
		},
		Comparisons: []Comparison{{Side: "gregor", Against: "old"}, headline},
	}

	onVolume := local
	onVolume.Volume = "volume"
	onVolume.Sides = []Side{{Name: "gregor", Rounds: rounds(1)}}
	onVolume.Sides[0].Rounds[0].Device = &Device{Reads: 100, Writes: 900, BytesRead: 5e8, BytesWritten: 2e9, BytesAppended: 1e9, Seconds: 4}
	return Results{Machine: "2 cores", Versions: []string{"`gregor` is gregor 1", "Apache Kafka 4.4.0"}, Rows: []Row{local, onVolume}}
}

func TestRanges(t *testing.T) {
	failed := run(1, 1, 1)
	failed.Rows[0].Sides[0].Failure = "it has ended"
	page, err := Ranges([]Results{run(1, 5, 9), run(7, 7, 30), failed})
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]string{
		"the range of the medians":  "| load | 3 | 0.50–0.70 (2 of 3) |",
		"only columns with figures": "| Workload | Runs | CPU | With the kernel | Throughput | MB/s |",
		"the further side":          "| Throughput / old | CPU / old |",
		"the ratio to it":           "| 0.25–0.35 (2 of 3) |",
		"the failure":               "load: **gregor has failed**: it has ended",
		"a section for the volume":  "## One node, volume\n",
		"the device":                "| 2.0 / – | 250 / – |",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s, want %q in:\n%s", name, want, page)
		}
	}
}

func TestRangesRefuseUnlikeRuns(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Results)
		want   string
	}{
		"machine":      {func(r *Results) { r.Machine = "4 cores" }, "different machines"},
		"build":        {func(r *Results) { r.Versions[0] = "`gregor` is gregor 2, a=b" }, "different programs"},
		"Kafka":        {func(r *Results) { r.Versions[1] = "Apache Kafka 4.5.0" }, "different programs"},
		"further side": {func(r *Results) { r.Versions = append(r.Versions, "`old` is gregor 0") }, "<nil>"},
	} {
		other := run(1, 1, 1)
		c.change(&other)
		if _, err := Ranges([]Results{run(2, 2, 2), other}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("another %s: error = %v, want %s", name, err, c.want)
		}
	}
}

func TestVolumeHasItsOwnFiguresAndPlots(t *testing.T) {
	results := run(1, 1, 1)
	for _, want := range []string{"| written, B/B | read, B/B | device, MB/s | operations/s |", "| 2.00 | 0.500 | 625 | 250 |"} {
		if page := results.Markdown(); strings.Count(page, want) != 1 {
			t.Errorf("want %q once in:\n%s", want, page)
		}
	}
	if _, ok := results.Plots()["throughput-1-volume.svg"]; !ok {
		t.Error("there is no throughput-1-volume.svg")
	}
}
