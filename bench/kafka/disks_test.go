// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
	"time"

	"gregor/bench/kafka/report"
	"gregor/bench/kafka/volume"
)

func TestLoadLastsAsLongAsItsVolumesNeed(t *testing.T) {
	for name, c := range map[string]struct {
		work       []volume.Counts
		timesAPart bool
		want       float64
	}{
		"below the limits":      {[]volume.Counts{{BytesWritten: 125e6, Writes: 3000}}, false, 2},
		"bytes":                 {[]volume.Counts{{BytesWritten: 375e6}}, false, 3},
		"reads are not put off": {[]volume.Counts{{BytesRead: 500e6, Reads: 12_000}}, false, 2},
		"operations":            {[]volume.Counts{{Writes: 12_000}}, false, 4},
		"the busiest node":      {[]volume.Counts{{}, {BytesWritten: 500e6}, {}}, false, 4},
		"only a part was timed": {[]volume.Counts{{BytesWritten: 500e6}}, true, 2},
	} {
		load := outcome{Load: report.Load{Seconds: 2}, timesAPart: c.timesAPart}
		got, _, err := load.onVolumes(volume.Profiles[0], c.work, 2*time.Second, 5*time.Second)
		if err != nil || got.Seconds != c.want {
			t.Errorf("%s: %g s (%v), want %g", name, got.Seconds, err, c.want)
		}
	}
}

func TestDeviceIsTheMeanOfTheNodes(t *testing.T) {
	load := outcome{Load: report.Load{Records: 1, RecordSize: 1000, Seconds: 1}, appended: 100_000}
	work := []volume.Counts{{Writes: 100, BytesWritten: 250e6}, {Writes: 300, Reads: 20, BytesWritten: 150e6, BytesRead: 2e6}}
	_, got, err := load.onVolumes(volume.Profiles[0], work, time.Second, 3*time.Second)
	want := report.Device{
		Reads: 10, Writes: 200, BytesRead: 1e6, BytesWritten: 200e6, BytesAppended: 100e6, BusySeconds: 2, ClientSeconds: 1, Seconds: 2,
	}
	if err != nil || *got != want {
		t.Errorf("device = %+v (%v), want %+v", got, err, want)
	}
}

func TestVolumeBeyondItsLimitsFailsTheRound(t *testing.T) {
	_, _, err := outcome{}.onVolumes(volume.Profiles[0], []volume.Counts{{BytesWritten: 300e6}}, time.Second, 2*time.Second)
	if err == nil || !strings.Contains(err.Error(), "no effect") {
		t.Errorf("300 MB in 2 s: error = %v, want one that the limits have no effect", err)
	}
}

func TestOnlyKafkaKeepsItsServersAcrossDisks(t *testing.T) {
	o, err := parse("-sides", "gregor,kafka", "-rows", "defaults,start", "-nodes", "1", "-disks", "local,volume")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range o.plans[0].rows {
		for _, s := range sidesOf(r, 1, o.sides) {
			got = append(got, s.cluster)
		}
	}
	want := "gregor.local kafka gregor.volume kafka gregor.local kafka.local gregor.volume kafka.volume"
	if strings.Join(got, " ") != want {
		t.Errorf("clusters = %s, want %s", got, want)
	}
}

func TestCatchingUpHasOnlyTheLatencyAfterTheAbsence(t *testing.T) {
	// Each of two partitions gets three requests during the absence.
	p := steadyProducer{recordsPerSecond: 4, recordsPerBatch: 10, absence: longAbsence}
	const ms = time.Millisecond
	got, err := p.outcome([][]time.Duration{{ms, ms, ms, 9 * ms}, {ms, ms, ms, 9 * ms, 9 * ms}}, 2)
	if err != nil || got.Records != 60 || got.appended != 90 || got.Latency.P50 != 9 {
		t.Errorf("outcome = %+v (%v), want 60 missed records of 90, and a p50 of 9 ms", got, err)
	}

	if _, err := p.outcome([][]time.Duration{{ms, ms}, {ms, ms, ms, ms}}, 2); err == nil {
		t.Error("a producer that has sent too little has an outcome, want an error")
	}
}
