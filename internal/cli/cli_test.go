// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/segments"
)

const segmentOfKafka = "kafka/testdata/log/00000000000000000000.log"

func TestVerifyFindsFlippedBit(t *testing.T) {
	t.Parallel()
	raw, err := os.ReadFile(segmentOfKafka)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "00000000000000000000.log")
	check := func(b []byte) []segments.Damage {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		bad, err := segments.VerifyDir(&Env{Err: io.Discard}, dir)
		if err != nil {
			t.Fatal(err)
		}
		return bad
	}
	if bad := check(raw); len(bad) != 0 {
		t.Fatalf("a sound file: %v", bad)
	}
	if bad := check(raw[:len(raw)-3]); len(bad) != 0 {
		t.Fatalf("a torn tail of the newest segment: %v", bad)
	}
	long := bytes.Clone(raw)
	long[8] ^= 0x40 // the first batch says it has a gigabyte
	if bad := check(long); len(bad) != 1 || bad[0].Position != 0 {
		t.Fatalf("a flipped bit in a length, sound batches behind: %v", bad)
	}
	flipped := bytes.Clone(raw)
	flipped[len(flipped)-5] ^= 1
	if bad := check(flipped); len(bad) != 1 || bad[0].Position == 0 || bad[0].File != path {
		t.Fatalf("a flipped bit: %v", bad)
	}
}

// A path without log files is an error, not a valid or empty log.
func TestLogOfNothing(t *testing.T) {
	t.Parallel()
	empty := t.TempDir()
	for line, says := range map[string]string{
		"log verify " + empty:          "no segments",
		"log dump " + empty:            "no files of a log",
		"log dump cli_test.go":         "none of a log's files",
		"log dump kafka/testdata/none": "no such file",
	} {
		var errs bytes.Buffer
		status := Main(t.Context(), append([]string{"gregor"}, strings.Fields(line)...),
			&Env{Out: io.Discard, Err: &errs})
		if status != 1 || !strings.Contains(errs.String(), says) {
			t.Errorf("%s: status %d, %s", line, status, &errs)
		}
	}
	files, err := segments.DumpFiles(&Env{Err: io.Discard}, []string{filepath.Dir(segmentOfKafka)})
	if err != nil || !slices.Contains(files, filepath.FromSlash(segmentOfKafka)) {
		t.Errorf("a partition's directory: %v, %v", files, err)
	}
}

func TestMain_statuses(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{
		"gregor version": 0, "gregor --version": 0, "gregor bogus": 2, "gregor topic grow t": 2, "gregor topic bogus": 2,
		"gregor --bogus": 2, "gregor kafka-topics": 1, "bin/kafka-topics.sh --version": 0, "gregor kafka-topics.sh --version": 0,
	} {
		e := &Env{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard}
		if got := Main(context.Background(), strings.Fields(line), e); got != want {
			t.Errorf("%s: status %d, want %d", line, got, want)
		}
	}
}

func TestInstallTools(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	program := filepath.Join(dir, "gregor")
	if err := os.WriteFile(program, []byte("x"), 0o755); err != nil {
		t.Fatal(err)
	}
	for range 2 { // again over the first links
		if n, err := installTools(dir, program); err != nil || n == 0 {
			t.Fatal(n, err)
		}
	}
	raw, err := os.ReadFile(filepath.Join(dir, "config", "server.properties"))
	if err != nil || !strings.Contains(string(raw), "\nlog.dirs=/tmp/kraft-combined-logs\n") {
		t.Errorf("%s, %v", raw, err)
	}
}

// A program's log file among segments is reported and skipped. It neither ends the dump nor counts as
// damage.
func TestForeignLogBesideSegments(t *testing.T) {
	t.Parallel()
	raw, err := os.ReadFile(segmentOfKafka)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	foreign := filepath.Join(dir, "out.log")
	for path, content := range map[string][]byte{filepath.Join(dir, filepath.Base(segmentOfKafka)): raw, foreign: []byte("started\n")} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		verb, path string
		status     int
		prints     string
	}{
		{"dump", dir, 0, "baseOffset: 0 "},
		{"verify", dir, 0, "every batch is valid"},
		{"dump", foreign, 1, ""},
	} {
		var out, errs bytes.Buffer
		status := Main(t.Context(), []string{"gregor", "log", c.verb, c.path}, &Env{Out: &out, Err: &errs})
		if status != c.status || !strings.Contains(out.String(), c.prints) || !strings.Contains(errs.String(), foreign+" is no segment") {
			t.Errorf("log %s %s: status %d, %.300s%s", c.verb, c.path, status, &out, &errs)
		}
	}
}
