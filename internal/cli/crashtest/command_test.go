// SPDX-License-Identifier: Apache-2.0

//go:build unix

package crashtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/cli/command"
	"gregor/internal/cli/crashtest/verdict"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// The test program is also the application under test: PROGRAM application BROKERS TRAIT...
// To get signals, it is the command too: PROGRAM crash-test FLAG...
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "application" {
		billing{os.Args[3:]}.run(os.Args[2])
		return
	}
	if len(os.Args) > 2 && os.Args[1] == "crash-test" {
		status, _ := errors.AsType[command.ExitStatus](invoke(context.Background(), os.Stdout, os.TempDir(), os.Args[2:]))
		os.Exit(int(status))
	}
	await.RaiseParallel()
	os.Exit(m.Run())
}

// briefWaits change no verdict of an application that commits last, however slow the machine is. For one that commits first, the
// same holds in the scenarios that act at a commit. The suite crashtest runs the others with the usual waits.
var briefWaits = waits{
	shortSilence: 100 * time.Millisecond, longSilence: 200 * time.Millisecond,
	reaction: 100 * time.Millisecond, heartbeat: 200 * time.Millisecond, outageGrace: 300 * time.Millisecond,
	lateCommit: 2 * time.Second,
}

func save(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	assert.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// orders returns the flags for 12 records without keys, which take turns between the two partitions.
func orders(t *testing.T) []string {
	var lines strings.Builder
	for id := range 12 {
		fmt.Fprintf(&lines, "order-%d\n", id)
	}
	return []string{"--input", "orders=" + save(t, "orders.txt", lines.String())}
}

func app(traits ...string) []string {
	return append([]string{"--", assert.Must(os.Executable()), "application", "{brokers}"}, traits...)
}

// outcome is what a call of the command leaves. The text has the error's message too.
type outcome struct {
	status int
	text   string
	files  []string
}

func invoke(ctx context.Context, out io.Writer, tempDir string, args []string) error {
	cmd := newCommand(&options{env: &command.Env{Out: out, Err: out}, tempDir: tempDir, waits: briefWaits})
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(append([]string{"--connect-timeout", "5m"}, args...))
	return cmd.ExecuteContext(ctx)
}

func call(t *testing.T, words ...[]string) (o outcome) {
	var out bytes.Buffer
	dir := t.TempDir()
	err := invoke(t.Context(), &out, dir, slices.Concat(words...))
	if status, ok := errors.AsType[command.ExitStatus](err); ok {
		o.status = int(status)
	} else if command.IsUsage(err) {
		o.status = 2
		fmt.Fprintln(&out, err)
	} else {
		t.Fatalf("the error %v would have the status of a loss", err)
	}

	o.text = out.String()
	for _, folder := range assert.Must(os.ReadDir(dir)) {
		o.files = append(o.files, "/")
		for _, file := range assert.Must(os.ReadDir(filepath.Join(dir, folder.Name()))) {
			o.files = append(o.files, file.Name())
		}
	}
	return o
}

func (o outcome) want(t *testing.T, status int, texts ...string) {
	t.Helper()
	lacks := func(text string) bool { return !strings.Contains(o.text, text) }
	if o.status != status || slices.ContainsFunc(texts, lacks) {
		t.Errorf("got status %d, want %d and the texts %q in:\n%s", o.status, status, texts, o.text)
	}
}

func flags(line string) []string { return strings.Fields(line) }

func TestACarefulApplicationLosesNothing(t *testing.T) {
	t.Parallel()
	// Whether the application sends a batch that can be split depends on the timing.
	o := call(t, orders(t), flags("--json --skip split-then-killed"), app())
	var report document
	if err := json.Unmarshal([]byte(o.text), &report); err != nil || len(report.Scenarios) != len(scenarios)-1 {
		t.Fatalf("want a report, got %v:\n%s", err, o.text)
	}

	o.want(t, 0)
	for _, r := range report.Scenarios {
		if r.Kind != verdict.Repeated && (r.Kind != verdict.OK || r.Scenario == "killed-before-commit") {
			t.Errorf("%s is %s: %s", r.Scenario, r.Kind, r.Detail)
		}
	}
	assert.Equal(t, "the groups and topics", slices.Concat(report.Groups, report.Topics), []string{"billing", "invoices"})
	assert.Equal(t, "the files left", len(o.files), 0)
}

func TestAFindingExplainsTheLoss(t *testing.T) {
	t.Parallel()
	o := call(t, orders(t), flags("--topic orders=1 --scenario killed-after-commit,killed-before-commit"), app("hasty"))
	o.want(t, 1, "Read 12 records from ", "orders.txt as lines of text, each a value without a key.",
		"killed-after-commit: lost 4 of 12 records", "committed offset 8 of orders/0.", "The application was killed.",
		"First missing: topic invoices, value order-4", commitLast, "killed-after-commit.log",
		"gregor crash-test --scenario killed-after-commit --connect-timeout 5m0s --input 'orders=", "'{brokers}' hasty\n",
		"Tried 2 scenarios with 12 records: 1 lost, 1 ok.")
	assert.Equal(t, "the files left", o.files, []string{"/", "killed-after-commit.log"})
}

func TestVerdicts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		flags, traits string
		status        int
		text          string
	}{
		{"--scenario write-refused", "dead-letters", 0, "sent to another topic: "},
		{"--scenario write-refused", "alarms", 2, "may not be a dead letter: topic alarms, value a write failed"},
		{"--scenario second-instance", "brief-twin", 2, "left out: two copies"},
		{"--scenario write-refused", "login", 2, "tried to log in"},
		{"--scenario killed-after-commit", "share hasty", 1, "killed-after-commit: lost"},
		{"--scenario write-refused", "filter", 2, "unknown: the fault did not hit"},
		{"--scenario killed-before-commit --exactly-once", "plain", 1, repeatedRemedy},
		{"--scenario killed-after-commit --key-separator -", "stamped", 0, "only keys are compared"},
		{"--scenario killed-after-commit", "stamped", 2, "two runs without faults gave different output"},
		{"--scenario killed-after-commit", "timed", 0, "the records in invoices differ in the field at, so only the rest is compared"},
		{"--scenario killed-after-commit", "timed hasty", 1, "killed-after-commit: lost"},
		{"--scenario killed-after-commit", "dated", 2, "unknown: the output has changed, but it also changed in a further run without faults"},
		{"--scenario split-then-killed --topic orders=1", "gives-up", 2, "sent no further write to invoices"},
		{"--scenario killed-after-commit --timeout 1m", "groupless", 2, "reads its input without a group: it has named none within 6s"},
		{"--scenario killed-after-commit,second-instance", "listens=" + assert.Must(freeport.Addr()), 0, "left out: two copies"},
	} {
		t.Run(c.traits, func(t *testing.T) {
			t.Parallel()
			call(t, orders(t), flags(c.flags), app(flags(c.traits)...)).want(t, c.status, c.text)
		})
	}
}

func TestAnExitThatHidesALossGetsASecondRun(t *testing.T) {
	t.Parallel()
	for _, trait := range []string{"exits-once", "exits-at-next-input-once"} {
		t.Run(trait, func(t *testing.T) {
			t.Parallel()
			careless := app("careless", trait+"="+filepath.Join(t.TempDir(), "mark"))
			call(t, orders(t), flags("--topic orders=1 --scenario write-refused"), careless).want(t, 1, "write-refused: lost")
		})
	}
}

func TestMissingOutputInEitherOfTwoRunsIsReported(t *testing.T) {
	t.Parallel()
	for run, traits := range map[string][]string{
		"first":  {"alarms-and-exits-once=" + filepath.Join(t.TempDir(), "mark")},
		"second": {"alarms", "exits-once=" + filepath.Join(t.TempDir(), "mark")},
	} {
		t.Run(run, func(t *testing.T) {
			t.Parallel()
			call(t, orders(t), flags("--scenario write-refused"), app(traits...)).want(t, 2, "may not be a dead letter")
		})
	}
}

// A run takes longer than no time and less than an hour, so these two stand for a machine that has become slower, and faster.
func TestAnOutageOutlastsTheSlowerOfBothPaces(t *testing.T) {
	t.Parallel()
	o := &options{env: &command.Env{Err: io.Discard}, waits: briefWaits}
	cmd := newCommand(o)
	assert.NoError(t, cmd.ParseFlags(slices.Concat(orders(t), app())))
	assert.NoError(t, o.check(cmd, cmd.Flags().Args()))

	for _, earlierPace := range []time.Duration{0, time.Hour} {
		var outage time.Duration
		measure := scenario{play: func(r *run) { outage = r.outage() }}
		learnt := &test{options: o, dir: t.TempDir(), habits: &habits{groups: []string{"billing"}, pace: earlierPace}}
		assert.NoError(t, learnt.withRun(t.Context(), "measure", func(r *run) { r.endure(measure) }))
		if least := earlierPace + briefWaits.shortSilence; outage <= least {
			t.Errorf("with a pace of %v without faults, an outage lasts %v, want more than %v", earlierPace, outage, least)
		}
	}
}

func TestShareGroups(t *testing.T) {
	t.Parallel()
	o := call(t, orders(t), flags("--topic orders=1 --scenario killed-before-commit,killed-in-outage"), app("share"))
	o.want(t, 0, "killed-in-outage      ok", "killed-before-commit  repeated")
}

func TestResultComparesAFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "out")
	port := assert.Must(freeport.Addr())[len("127.0.0.1:"):]
	o := call(t, orders(t), []string{"--result", "cat " + file, "--reset", "echo heading >" + file},
		flags("--topic orders=1 --scenario killed-after-commit,short-outage --port "+port),
		[]string{"--", assert.Must(os.Executable()), "application", "127.0.0.1:" + port, "hasty", "file=" + file})
	o.want(t, 1, "gave 12 lines of --result", "left out: the application writes no topic", "First missing: the line order-4")
}

func TestALoaderThatCommitsItsBufferLosesRows(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "out")
	result := []string{"--result", "cat " + file, "--reset", ": >" + file, "--scenario", "killed-after-commit"}
	call(t, orders(t), result, app("loader", "file="+file)).want(t, 1, "killed-after-commit: lost")
}

func TestAWrongTotalIsAFinding(t *testing.T) {
	t.Parallel()
	for scenario, c := range map[string]struct{ trait, total string }{
		"killed-before-commit": {"plain", "16"}, "killed-after-commit": {"hasty", "8"},
	} {
		t.Run(scenario, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "out")
			result := []string{"--result", "echo views $(wc -l <" + file + ")", "--reset", ": >" + file}
			o := call(t, orders(t), result, flags("--topic orders=1 --scenario "+scenario), app(c.trait, "file="+file))
			o.want(t, 1, scenario+": changed 1 result", "Expected:      the line views 12\n",
				"Actual:        the line views "+c.total+"\n", changedRemedy)
		})
	}
}

func TestInputThatARestartSkipsIsLost(t *testing.T) {
	t.Parallel()
	o := call(t, orders(t), flags("--topic orders=1 --timeout 1h --scenario killed-after-commit"), app("latest"))
	o.want(t, 1, "lost 4 of 12 records; the application skipped offsets 8 to 11 of orders/0", skippedRemedy)
}

func TestTopicsAreComparedBesideAResult(t *testing.T) {
	t.Parallel()
	for traits, c := range map[string]struct {
		status int
		text   string
	}{
		"careless": {1, "First missing: topic invoices"},
		"stamped":  {0, "The records in invoices differ from run to run, and are not compared."},
	} {
		t.Run(traits, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "out")
			result := []string{"--result", "cat " + file, "--scenario", "write-refused"}
			call(t, orders(t), result, app(traits, "copy="+file)).want(t, c.status, c.text)
		})
	}
}

func TestAnEmptyResultIsRefused(t *testing.T) {
	t.Parallel()
	call(t, orders(t), flags("--result true"), app()).want(t, 2, "--result printed no new line")
}

func TestAResultThatIsNotResetIsRefused(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "out")
	call(t, orders(t), []string{"--result", "sort -u " + file}, app("file="+file)).want(t, 2, "different output", "--reset")
}

// The total of the second run is twice that of the first, so it looks like a field that varies.
func TestATotalThatIsNotResetIsRefused(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "out")
	result := []string{"--result", `printf '{"page":"home","views":%d}' $(wc -l <` + file + ")", "--scenario", "killed-before-commit"}
	call(t, orders(t), result, app("file="+file)).want(t, 2, `left the line {"page":"home","views":12} behind`, "--reset")
}

func TestAnApplicationThatNamesItsGroupLateIsJudged(t *testing.T) {
	t.Parallel()
	call(t, orders(t), flags("--topic orders=1 --timeout 40s --scenario broker-restart"), app("late-group")).want(t, 0, "Tried 1 scenario")
}

func TestResetGetsAStateFolder(t *testing.T) {
	t.Parallel()
	reset := `test -d "$STATE_DIR" && test "$STATE_DIR" = "{state}" && exit 5`
	call(t, orders(t), []string{"--reset", reset}, app()).want(t, 2, "--reset ended with status 5")
}

func TestTheChildOfAWrapperStopsCleanly(t *testing.T) {
	t.Parallel()
	stops := filepath.Join(t.TempDir(), "stops")
	wrapper := []string{"--", "sh", "-c", `"$@"; true`, "sh"}
	o := call(t, orders(t), flags("--scenario response-lost"), wrapper, app("stops=" + stops)[1:])
	o.want(t, 0)
	assert.Equal(t, "the clean stops", string(assert.Must(os.ReadFile(stops))), strings.Repeat("stopped\n", 3))
}

func TestSchemasEncodeTheInput(t *testing.T) {
	t.Parallel()
	schema := save(t, "order.avsc", `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}`)
	input := save(t, "orders.jsonl", "\ufeff{\"id\":1}\r\n{\"id\":2}\r\n{\"id\":3}\r\n")
	o := call(t, []string{"--input", "orders=" + input, "--schema", "orders-value=" + schema},
		flags("--topic orders=1 --scenario killed-after-commit"), app("hasty"))
	o.want(t, 1, `value "\x00\x00\x00\x00\x01\x04"`)
}

func TestAnApplicationWithoutCommitsGetsAMessage(t *testing.T) {
	t.Parallel()
	var o outcome
	for limit := time.Second; limit < time.Minute; limit *= 2 { // On a busy machine, the limit can end the wait for the first fetch.
		o = call(t, orders(t), flags("--timeout "+limit.String()), app("uncommitted"))
		if !strings.Contains(o.text, "did not read") {
			break
		}
	}
	o.want(t, 2, "it has committed no offset of the input", "only every N records, give it more input")
}

// started returns the processes that have noted their start, and fails if one still runs.
func started(t *testing.T, path string) []string {
	text, _ := os.ReadFile(path) // None may have come so far.
	pids := strings.Fields(string(text))
	for _, pid := range pids {
		if syscall.Kill(assert.Must(strconv.Atoi(pid)), 0) == nil {
			t.Errorf("the process %s still runs", pid)
		}
	}
	return pids
}

func TestAnApplicationThatDoesNotConnectRunsOnce(t *testing.T) {
	t.Parallel()
	starts := filepath.Join(t.TempDir(), "starts")
	o := call(t, orders(t), flags("--connect-timeout 1s"), app("deaf", "starts="+starts))
	o.want(t, 2, "did not connect within 1s")
	if pids := started(t, starts); len(pids) > 1 || len(o.files) > 0 {
		t.Errorf("it has started the processes %v and left %v, want one process and no file", pids, o.files)
	}
}

func TestASignalLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			if signal.Ignored(sig) {
				t.Skip("the command would inherit that the signal is ignored")
			}
			checkSignal(t, sig)
		})
	}
}

// checkSignal sends a signal during a scenario. It repeats Ctrl-C until the command has ended.
func checkSignal(t *testing.T, sig syscall.Signal) {
	var out bytes.Buffer
	dir, starts := t.TempDir(), filepath.Join(t.TempDir(), "starts")
	args := slices.Concat(flags("crash-test --json --timeout 1h --scenario expelled"), orders(t), app("deaf-in-scenario", "starts="+starts))
	cmd := exec.CommandContext(t.Context(), assert.Must(os.Executable()), args...)
	cmd.Env, cmd.Stdout = append(os.Environ(), "TMPDIR="+dir), &out
	assert.NoError(t, cmd.Start())
	await.Until(t, "the scenario's start", func() (bool, string) {
		text, _ := os.ReadFile(starts) // It does not exist at first.
		return bytes.Count(text, []byte("\n")) == 3, string(text)
	})

	go func() {
		for cmd.Process.Signal(sig) == nil && sig == syscall.SIGINT {
			time.Sleep(time.Millisecond)
		}
	}()
	_ = cmd.Wait() // The status is checked below.

	isKilledAtLast := sig == syscall.SIGINT && !cmd.ProcessState.Exited() // Nothing catches a Ctrl-C after the cleanup.
	if status := cmd.ProcessState.ExitCode(); status != 128+int(sig) && !isKilledAtLast {
		t.Errorf("got the status %d, want %d", status, 128+int(sig))
	}
	assert.Equal(t, "the starts", len(started(t, starts)), 3)
	assert.Equal(t, "the report", out.String(), "")
	assert.Equal(t, "the files left", len(assert.Must(os.ReadDir(dir))), 0)
}

func TestBadInputIsRefused(t *testing.T) {
	t.Parallel()
	input := func(name, content string) []string { return []string{"--input", "more=" + save(t, name, content)} }
	for want, words := range map[string][]string{
		"needs TOPIC=FILE":              flags("--input orders.txt"),
		"names orders twice":            orders(t),
		"no such file":                  flags("--input more=/missing"),
		"has more than 8 MiB":           input("large", strings.Repeat("x", maxInputBytes+1)),
		"line 2: expected a record":     input("a.jsonl", `{"key":"a","value":"b"}`+"\n"+`{"id":1}`),
		"not among the 2 of topic more": append(input("a.jsonl", `{"value":"b","partition":2}`), "--topic", "more=2"),
		"from 1 to 100 partitions":      flags("--topic orders=0"),
		`no scenario "kill"`:            flags("--scenario kill"),
		"--skip leaves no scenario":     flags("--scenario expelled --skip expelled"),
		"--parallel cannot be above 1":  flags("--parallel 2 --result true"),
		"sets listeners itself":         flags("-o listeners=PLAINTEXT://127.0.0.1:1"),
		"--reset ended with status 3":   {"--reset", "exit 3"},
		"cannot be started":             flags("-- /missing"),
		"status 7 before it had":        {"--", "sh", "-c", "exit 7"},
	} {
		call(t, orders(t), words, app()).want(t, 2, want)
	}
	call(t, input("short", "a\nb\n"), app()).want(t, 2, "at least 3 records")
	call(t, orders(t)).want(t, 2, "expected input and a command")
}
