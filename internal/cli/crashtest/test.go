// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/cli/application"
	"gregor/internal/cli/crashtest/verdict"
)

// test is one call of the command.
type test struct {
	*options
	// dir has the logs and the applications' folders.
	dir string
	// habits is nil until the runs without faults have ended.
	habits *habits
	// report shows what the command is doing, and clearReport makes room for a message. The latter may be nil.
	report      func(string)
	clearReport func()
	// inputFiles is set by the first run.
	inputFiles []inputFile
	announcing sync.Once
	// shells has the commands of --result and --reset that have ended.
	shells []*application.Process
	// hasSurvivor tells that a process of the application has outlived its run.
	hasSurvivor atomic.Bool
	// namesGroupLate tells that the application has a group, although it reads for a long time without naming it.
	namesGroupLate atomic.Bool
	// starting makes the brokers start in turn. On a busy machine, a dozen at once spend their time on repeating requests.
	starting sync.Mutex
}

// habits is what the application does without faults.
type habits struct {
	reference verdict.Reference
	// leftovers is what --result printed before the application started.
	output, leftovers []verdict.Record
	inputRecords      int
	groups, topics    []string
	// writtenBefore and writtenDuring count the records that the first and the second part of the input cause.
	writtenBefore, writtenDuring int
	// startup is the time until the first fetch, and pace the longest time from new input to its commit.
	startup, pace time.Duration
	// commitInterval is the time between two commits, or 0 if the application commits its input at once.
	commitInterval    time.Duration
	joins, hasBatches bool
	// runsAlone tells that one of two copies has failed, as it does with a fixed port or folder.
	runsAlone bool
}

// The names of the runs without faults. The second gets its input all at once, because a fault also changes how the input is
// divided. Output that depends on that, such as that of a cache, would otherwise look like a loss.
const (
	pacedRun  = "without-faults-1"
	suddenRun = "without-faults-2"
	lastRun   = "without-faults-3"
)

// runError is the failure of a run without faults.
type runError struct {
	error
	name string
}

func (e *runError) Unwrap() error { return e.error }

// observe runs the application without faults. It calls connected at the first request and isUp at the first fetch, and keeps the
// application running until mayStop is closed.
func (t *test) observe(ctx context.Context, name string, connected, isUp func(), mayStop <-chan struct{}) (*habits, error) {
	h := &habits{}
	err := t.withRun(ctx, name, func(r *run) {
		began := time.Now()
		r.connect(t.connectTimeout)
		if r.ctx.Err() != nil {
			return
		}
		connected()
		r.awaitPositions()
		h.startup = time.Since(began)
		isUp()

		if name == pacedRun {
			r.measure(h)
		} else {
			r.consume(after)
		}
		r.await(r.patience, func() bool { return r.isQuiet(r.waits.shortSilence) && isClosed(mayStop) })
		r.failAtExit()
		h.output, _ = r.finalOutput()

		h.leftovers = r.leftovers
		h.inputRecords = len(r.inputRecords())
		seen := r.seen()
		h.groups, h.topics = seen.groupIDs(), seen.outputTopics()
		h.joins, h.hasBatches = seen.hasJoined, seen.hasBatches
	})
	if errors.Is(err, errLateGroup) {
		t.namesGroupLate.Store(true)
		return t.observe(ctx, name, func() {}, isUp, mayStop)
	}
	if err != nil {
		return nil, &runError{err, name}
	}
	return h, nil
}

// measure sends the parts one by one. Each of the later parts follows a commit, and so waits for a whole interval of commits.
func (r *run) measure(h *habits) {
	r.consume(before)
	h.writtenBefore = r.seen().totalWritten()
	h.pace, h.commitInterval = r.timeCommit(during)
	h.writtenDuring = r.seen().totalWritten() - h.writtenBefore
	pace, interval := r.timeCommit(after)
	h.pace, h.commitInterval = max(h.pace, pace), min(h.commitInterval, interval)
}

func (t *test) observeAlone(ctx context.Context, name string) (*habits, error) {
	always := make(chan struct{})
	close(always)
	return t.observe(ctx, name, func() {}, func() {}, always)
}

// observeInTurn runs the application without faults, twice.
func (t *test) observeInTurn(ctx context.Context) (paced, sudden *habits, err error) {
	if paced, err = t.observeAlone(ctx, pacedRun); err != nil {
		return nil, nil, err
	}
	sudden, err = t.observeAlone(ctx, suddenRun)
	return paced, sudden, err
}

// observeSideBySide is observeInTurn with runs that overlap, so that an application which cannot run twice shows it. The second
// starts only when the first has connected, because an application that ignores our address may be working on a real cluster.
func (t *test) observeSideBySide(ctx context.Context) (paced, sudden *habits, err error) {
	var second sync.WaitGroup
	secondIsUp := make(chan struct{})
	isUp := sync.OnceFunc(func() { close(secondIsUp) })
	paced, err = t.observe(ctx, pacedRun, func() {
		second.Go(func() {
			defer isUp()
			sudden, _ = t.observe(ctx, suddenRun, func() {}, isUp, secondIsUp) // If it alone fails, it runs again below.
		})
	}, func() {}, secondIsUp)
	second.Wait()

	switch {
	case paced != nil && sudden != nil:
		return paced, sudden, nil
	case paced == nil && sudden == nil:
		return nil, nil, err
	case ctx.Err() != nil:
		return nil, nil, ctx.Err()
	}

	if paced, sudden, err = t.observeInTurn(ctx); err == nil {
		paced.runsAlone = true
	}
	return paced, sudden, err
}

// learn finds the habits of the application.
func (t *test) learn(ctx context.Context) error {
	t.report("Running the application twice without faults")
	observe := t.observeSideBySide
	if t.parallel == 1 {
		observe = t.observeInTurn
	}
	h, second, err := observe(ctx)
	if err != nil {
		return err
	}

	if t.result != "" && !slices.ContainsFunc(h.output, verdict.Record.IsLine) {
		return &runError{errors.New("--result printed no new line. If an earlier run has left the same output, remove it with --reset"), pacedRun}
	}
	if h.reference, err = verdict.NewReference(h.output, second.output); err != nil {
		return &runError{err, pacedRun}
	}
	// A total that goes on from the first run differs in the second, and must not be ignored like a timestamp.
	kept := slices.IndexFunc(second.leftovers, func(line verdict.Record) bool { return slices.Contains(h.output, line) })
	if kept >= 0 && len(h.reference.Varying[""]) > 0 {
		const text = "two runs without faults gave different output, and the first has left %s behind. Give --reset a command that removes it"
		return fmt.Errorf(text, second.leftovers[kept])
	}
	h.groups = slices.DeleteFunc(h.groups, func(id string) bool { return !slices.Contains(second.groups, id) })
	if len(h.groups) == 0 {
		return errors.New("the application uses another group at each start, so it cannot go on where it has stopped. Give it a fixed group id")
	}
	t.habits = h
	return nil
}

// result is the verdict of a scenario, with what a person needs to follow it up.
type result struct {
	Scenario string `json:"scenario"`
	verdict.Verdict
	// Exits counts how often the application has ended by itself and was restarted.
	Exits  int      `json:"exits"`
	Story  []string `json:"story,omitempty"`
	Remedy string   `json:"remedy,omitempty"`
	Log    string   `json:"log,omitempty"`
	Repeat string   `json:"repeat,omitempty"`
}

func leftOut(s scenario, reason string) result {
	return result{Scenario: s.name, Verdict: verdict.Verdict{Kind: verdict.LeftOut, Detail: reason}}
}

// tryAll runs the chosen scenarios, and returns their results in the order of the table.
func (t *test) tryAll(ctx context.Context) []result {
	width := t.parallel
	if t.habits.runsAlone {
		width = 1
	}

	results := make([]result, len(t.chosen))
	var done atomic.Int32
	report := func(n int32) { t.report(fmt.Sprintf("%d of %d scenarios are done", n, len(t.chosen))) }
	report(0)
	_ = wait.InParallel(len(t.chosen), width, func(i int) error { // The caller looks at ctx.
		results[i] = t.try(ctx, t.chosen[i])
		report(done.Add(1))
		return ctx.Err()
	})
	return results
}

// confirmChanges runs the application without faults once more if a result has changed. Output with the date or the minute in it can be
// the same in the first two runs, and differ later for no fault.
func (t *test) confirmChanges(ctx context.Context, results []result) {
	if ctx.Err() != nil || !slices.ContainsFunc(results, func(r result) bool { return r.Kind == verdict.Changed }) {
		return
	}
	t.report("Running the application once more without faults")
	h, err := t.observeAlone(ctx, lastRun)
	if err == nil && t.habits.reference.Matches(h.output) {
		return
	}

	doubt := "the output has changed, but it also changed in a further run without faults"
	if err != nil {
		doubt = "the output has changed, but a further run without faults has failed: " + err.Error()
	}
	for i := range results {
		if r := &results[i]; r.Kind == verdict.Changed {
			r.Kind, r.Detail, r.Remedy = verdict.Unknown, doubt, ""
		}
	}
}

// try runs a scenario a second time if its fault has missed or only glanced, because how a client divides its records differs from
// run to run.
func (t *test) try(ctx context.Context, s scenario) result {
	for _, lacks := range s.needs {
		if reason := lacks(t.habits); reason != "" {
			return leftOut(s, reason)
		}
	}

	// Output that is missing without an explanation must not pass because the other run was complete.
	isFinding := func(r result) bool { return r.Fails(t.exactlyOnce) || (r.Kind == verdict.Unknown && r.Missing > 0) }
	res, isFinal := t.attempt(ctx, s, firstAttempt)
	if !isFinal && !isFinding(res) {
		again, _ := t.attempt(ctx, s, firstAttempt+1)
		if res.Kind == verdict.Unknown || isFinding(again) {
			res = again
		}
	}

	switch {
	case res.Skipped != "":
		res.Remedy = skippedRemedy
	case res.Kind == verdict.Changed:
		res.Remedy = changedRemedy
	case res.Kind == verdict.Lost:
		res.Remedy = s.remedy
	case res.Kind == verdict.Stuck:
		res.Remedy = stuckRemedy
	case res.Fails(t.exactlyOnce):
		res.Remedy = repeatedRemedy
	case res.Kind != verdict.Unknown:
		return res
	}
	if _, err := os.Stat(t.logPath(s.name)); err == nil { // A scenario that has not run has nothing to follow up.
		res.Log, res.Repeat = t.logPath(s.name), t.repeat(s.name)
	}
	return res
}

const firstAttempt = 1

// attempt runs a scenario once, and tells whether another attempt would show no more.
func (t *test) attempt(ctx context.Context, s scenario, number int) (res result, isFinal bool) {
	if t.parallel == 1 && t.hasSurvivor.Load() {
		const doubt = "a process of an earlier scenario is still running, and could use this one's port or output"
		return result{Scenario: s.name, Verdict: verdict.Verdict{Kind: verdict.Unknown, Detail: doubt}}, true
	}

	var outcome verdict.Run
	var history []verdict.Event
	isGlancing := false
	err := t.withRun(ctx, s.name, func(r *run) {
		r.isRepeated = number > firstAttempt
		outcome, history = r.endure(s)
		res.Exits, isGlancing = r.exits, r.isGlancing || (r.glancesAtExit && r.exits > 0)
	})
	if errors.Is(err, errRunsAlone) {
		return leftOut(s, err.Error()), true
	}
	if err != nil {
		outcome.Doubt = err.Error()
	}

	res.Scenario, res.Verdict = s.name, t.habits.reference.Judge(outcome)
	res.Story = verdict.Story(history)
	return res, errors.Is(err, errSurvived) || (!isGlancing && !errors.Is(err, errMissed))
}
