// SPDX-License-Identifier: Apache-2.0

package overlay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// These are the reasons for which a rule is not shown to be needed.
var (
	errBuild       = errors.New("the build with the overlay failed")
	errNoTest      = errors.New("no test ran to its end")
	errAlwaysFails = errors.New("the tests do not pass with all rules")
	errFlaky       = errors.New("the test that fails without the rule also fails with all rules")
	errPasses      = errors.New("the tests pass without the rule")
	errAborted     = errors.New("without the rule the run crashed or timed out, instead of reporting a failed test")
)

// prover builds the tests of Rules with the overlay, and runs them. It is for one goroutine.
type prover struct {
	rules       Rules
	scratch     string
	overlayFile string
	// programs has the test binary of each folder that was built.
	programs map[string]string
	// passed has each Rule.Test that has passed with all rules.
	passed map[string]bool
}

func newProver(rules Rules, files Files, scratch string) (*prover, error) {
	overlayFile, err := files.Write(scratch)
	return &prover{rules: rules, scratch: scratch, overlayFile: overlayFile, programs: map[string]string{}, passed: map[string]bool{}}, err
}

// prove returns the report of the test that fails without the rule.
func (p *prover) prove(ctx context.Context, r Rule) (failure string, _ error) {
	if !p.passed[r.Test] {
		whole, err := p.run(ctx, r.Test, trial{})
		switch {
		case err != nil:
			return "", err
		case whole.exitCode != 0:
			return "", whole.explain(errAlwaysFails)
		case !strings.Contains(whole.output, "\n--- PASS: "):
			return "", whole.explain(errNoTest)
		}
		p.passed[r.Test] = true
	}

	without, err := p.run(ctx, r.Test, trial{omitted: r.Name})
	if err != nil {
		return "", err
	}
	failure, err = without.failure()
	if err != nil {
		return "", err
	}

	again, err := p.run(ctx, r.Test, repetitionOf(failure))
	switch {
	case err != nil:
		return "", err
	case again.exitCode != 0:
		return "", again.explain(errFlaky)
	}
	return failure, nil
}

// A trial says how a run differs from one run of all tests of a rule with all rules.
type trial struct {
	omitted string
	flags   []string
	seed    string
}

// repetitions is how often the test that has failed without a rule must then pass with all rules.
const repetitions = 5

var (
	failedTest = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)
	loggedSeed = regexp.MustCompile(`: SEED=(\d+)\n`)
)

// repetitionOf returns the trial that repeats the first failed subtest of a report, with its seed.
func repetitionOf(report string) (again trial) {
	name := ""
	for _, m := range failedTest.FindAllStringSubmatch("--- FAIL: "+report, -1) {
		if name == "" || strings.HasPrefix(m[1], name+"/") {
			name = m[1]
		}
	}
	if m := loggedSeed.FindStringSubmatch(report); m != nil {
		again.seed = m[1]
	}

	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	again.flags = []string{"-test.run=" + pattern, "-test.count=" + strconv.Itoa(repetitions)}
	return again
}

// program returns the binary that has a Rule.Test, and builds it at the first call.
func (p *prover) program(ctx context.Context, test string) (string, error) {
	folder, _ := p.rules.splitTest(test)
	if program, isBuilt := p.programs[folder]; isBuilt {
		return program, nil
	}

	program := filepath.Join(p.scratch, strconv.Itoa(len(p.programs))+".test.exe") // Windows needs the suffix.
	build := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-tags="+p.rules.Tags, "-overlay", p.overlayFile,
		"-o", program, folder)
	output, err := build.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %w\n%s", errBuild, err, output)
	}
	p.programs[folder] = program
	return program, nil
}

// run runs a Rule.Test with its own seeds, whatever seeds the caller was given.
func (p *prover) run(ctx context.Context, test string, how trial) (outcome, error) {
	program, err := p.program(ctx, test)
	if err != nil {
		return outcome{}, err
	}

	folder, pattern := p.rules.splitTest(test)
	timeout := cmp.Or(p.rules.Timeout, 5*time.Minute)
	cmd := exec.CommandContext(ctx, program, "-test.run="+pattern, "-test.failfast", "-test.timeout="+timeout.String())
	cmd.Args = append(cmd.Args, how.flags...)
	if how.omitted == "" {
		cmd.Args = append(cmd.Args, "-test.v") // Only this flag tells a passed test from a skipped one.
	}
	cmd.Dir = folder
	cmd.Env = append(os.Environ(), omittedVariable+"="+how.omitted, "SEED="+how.seed, "SEED_BLOCK=", "SEEDS=")
	if count, isSet := p.rules.Seeds[test]; isSet {
		cmd.Env = append(cmd.Env, "SEEDS="+strconv.Itoa(count))
	}

	output, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return outcome{}, err
	}
	return outcome{test: test, output: "\n" + string(output), exitCode: cmd.ProcessState.ExitCode()}, nil
}

// outcome is how a run of tests has ended.
type outcome struct {
	test string
	// output has a line break before each line, also before the first.
	output   string
	exitCode int
}

// failure returns the report of the failed test. The line "--- FAIL" is not enough, because a panic prints it
// too. A panic and a timeout exit with 2, and only a run that reaches its end prints the line "FAIL".
func (o outcome) failure() (string, error) {
	_, report, hasFailed := strings.Cut(o.output, "\n--- FAIL: ")
	switch {
	case o.exitCode == 0:
		return "", o.explain(errPasses)
	case o.exitCode != 1 || !hasFailed || !strings.Contains(report, "\nFAIL\n"):
		return "", o.explain(errAborted)
	}
	return report, nil
}

// explain adds the output to a reason. The prefix keeps go test from taking those lines for its own.
func (o outcome) explain(reason error) error {
	const shown = 4000
	output := o.output
	if len(output) > 2*shown {
		output = output[:shown] + "\n...\n" + output[len(output)-shown:]
	}
	return fmt.Errorf("%w: %s, exit code %d%s", reason, o.test, o.exitCode, strings.ReplaceAll(output, "\n", "\n| "))
}
