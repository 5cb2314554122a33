//go:build interop

// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"gregor/interop/fixture"
	"gregor/interop/streamsdsl"
)

const (
	streamsGoldenSteps = 40
	streamsBatchSteps  = 250 // of each scenario and mode in one JVM
)

// javaTranscript runs random input through scenarios in Java's TopologyTestDriver.
func javaTranscript(t *testing.T, scenarios []streamsdsl.Scenario, steps int, seed func(run int) uint64) []streamsdsl.Run {
	t.Helper()
	var script strings.Builder
	count := 0
	for _, s := range scenarios {
		for _, mode := range s.Modes() {
			script.WriteString(streamsdsl.Run{Scenario: s, Modes: []string{mode}, Steps: s.Random(seed(count), steps)}.String())
			count++
		}
	}
	dir := t.TempDir()
	in, out := filepath.Join(dir, "script"), filepath.Join(dir, "transcript")
	fixture.Check(t, os.WriteFile(in, []byte(script.String()), 0o600))
	argv := fixture.JavaCommand("StreamsScenarios", in, out, filepath.Join(dir, "state"))
	java := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	if output, err := java.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	runs := streamsdsl.Load(t, out)
	if len(runs) != count || len(runs[count-1].Steps) != steps {
		t.Fatalf("Java's transcript is incomplete: %d of %d runs", len(runs), count)
	}
	return runs
}

// Package streams writes what Java writes, to every topic and after every
// record, although it is restarted on the way. INTEROP_ROUNDS=3 compares a million records.
func TestStreamsResultsEqualJavas(t *testing.T) {
	t.Parallel()
	first, steps, batches, records := fixture.Number(t, "INTEROP_SEED", 1), streamsBatchSteps, 1, 0
	if fixture.Rounds(t) > 1 {
		steps, batches = 13*streamsBatchSteps, fixture.Rounds(t)
	}
	steps = fixture.Number(t, "INTEROP_RECORDS", steps)
	for seed := first; seed < first+batches; seed++ {
		for _, run := range javaTranscript(t, streamsdsl.Scenarios, steps, func(run int) uint64 { return uint64(seed)<<16 + uint64(run) }) {
			t.Run(fmt.Sprintf("%s/%s/seed=%d", run.Scenario.Name, run.Modes[0], seed), func(t *testing.T) { run.Replay(t, steps/7) })
			records += len(run.Steps)
		}
	}
	t.Logf("compared the results of %d records", records)
}

// The same holds for random chains of operators. INTEROP_SEED chooses the first, and INTEROP_CHAINS how many.
func TestComposedStreamsEqualJavas(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	const steps = 100
	first, count := fixture.Number(t, "INTEROP_SEED", 1), 100*fixture.Rounds(t)
	var scenarios []streamsdsl.Scenario
	for i := range fixture.Number(t, "INTEROP_CHAINS", count) {
		scenarios = append(scenarios, streamsdsl.Composed(uint64(first+i)))
	}
	results := 0
	for _, run := range javaTranscript(t, scenarios, steps, func(run int) uint64 { return uint64(first)<<16 + uint64(run) }) {
		t.Run(run.Scenario.Name+"/"+run.Modes[0], func(t *testing.T) { run.Replay(t, steps/7) })
		results += strings.Count(run.String(), "\tout ")
	}
	if results == 0 {
		t.Error("no chain has a result")
	}
	t.Logf("compared %d results of %d chains", results, len(scenarios))
}

// The golden files of package streams are what Java writes now. INTEROP_UPDATE=1 rewrites them.
func TestGoldenFilesOfStreams(t *testing.T) {
	t.Parallel()
	byName := map[string][]streamsdsl.Run{}
	for _, run := range javaTranscript(t, streamsdsl.Scenarios, streamsGoldenSteps, func(int) uint64 { return 1 }) {
		if runs := byName[run.Scenario.Name]; len(runs) > 0 && reflect.DeepEqual(runs[0].Steps, run.Steps) {
			runs[0].Modes = append(runs[0].Modes, run.Modes...)
		} else {
			byName[run.Scenario.Name] = append(runs, run)
		}
	}
	for name, runs := range byName {
		var want []byte
		for _, run := range runs {
			want = append(want, run.String()...)
		}
		file := filepath.Join("..", "..", "streams", "testdata", name+".golden")
		if fixture.Number(t, "INTEROP_UPDATE", 0) == 1 {
			fixture.Check(t, os.WriteFile(file, want, 0o644))
		}
		if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not what Java writes now (%v)", file, err)
		}
	}
}
