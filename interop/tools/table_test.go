//go:build interop

// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gregor/interop/fixture"
	"gregor/interop/tooltable"
)

// record stores the output of Kafka's tools for the quick test of package internal/cli/kafka.
var record = flag.Bool("record", false, "write what Kafka's tools print to internal/cli/kafka/testdata/tools")

// compareTools runs a table, line after line.
func compareTools(t *testing.T, name, text string) {
	t.Helper()
	dir := t.TempDir()
	lines, err := tooltable.Parse(text, dir)
	if err != nil {
		t.Fatal(err)
	}
	var java fixture.JavaTools
	defer java.Stop()
	theirs, ours := fixture.StartGregor(t, tooltable.Settings(name)...), fixture.StartGregor(t, tooltable.Settings(name)...)
	var recorded []tooltable.Recorded
	for _, l := range lines {
		class := fixture.ToolClasses[l.Words[0]]
		if class == "" {
			t.Fatalf("there is no tool %q", l.Words[0])
		}
		broker := func(s *fixture.Server) tooltable.Broker {
			return tooltable.Broker{Addr: s.Addr, Dir: s.Dir, Files: dir}
		}
		gregor := func(s *fixture.Server) (tooltable.Result, string) {
			e := fixture.Tool(t, l.In, fixture.Cache("gregor"), append([]string{l.Words[0]}, l.Args(broker(s))...)...)
			return l.Result(broker(s), e.Out, e.Status), e.Errs
		}
		t.Run(l.Text, func(t *testing.T) {
			var want, got tooltable.Result
			var wantErrs, gotErrs string
			var wg sync.WaitGroup
			wg.Go(func() { got, gotErrs = gregor(ours) })
			if l.Prepare {
				want, wantErrs = gregor(theirs)
			} else {
				run := java.Run
				if strings.HasPrefix(l.Words[0], "kafka-verifiable-") { // they print their last line when their JVM ends
					run = fixture.JavaTool
				}
				e := run(t, l.In, class, l.Args(broker(theirs))...)
				want, wantErrs = l.Result(broker(theirs), e.Out, e.Status), e.Errs
				recorded = append(recorded, tooltable.Recorded{Line: l.Text, Result: want})
			}
			wg.Wait()
			if wrong := l.Compare(got, want); wrong != "" {
				t.Errorf("%s\nstandard error of gregor:\n%.2000s\nof Kafka:\n%.2000s", wrong, gotErrs, wantErrs)
			}
		})
	}
	if *record && !t.Failed() {
		if err := os.WriteFile(filepath.Join("..", "..", "internal", "cli", "kafka", "testdata", "tools", name+".txt"),
			[]byte(tooltable.Format(recorded)), 0o644); err != nil {
			t.Error(err)
		}
	}
}
