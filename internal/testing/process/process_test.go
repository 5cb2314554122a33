// SPDX-License-Identifier: Apache-2.0

//go:build unix

package process

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/testing/await"
)

// startShell runs a script that prints "ready" when it has set its traps, and then waits for input.
func startShell(t *testing.T, traps string) *Process {
	t.Helper()
	var output Output
	cmd := exec.Command("sh", "-c", traps+"; echo ready; read line")
	cmd.Stdout = &output
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	p := StartInTest(t, cmd)
	await.Until(t, "the shell is ready", func() (bool, string) { return output.String() == "ready\n", output.String() })
	return p
}

func TestStopReturnsTheResultOfTheProgram(t *testing.T) {
	p := startShell(t, "trap 'exit 3' TERM")
	if p.Ended() {
		t.Error("Ended() = true before Stop")
	}
	err := p.Stop(time.Minute)
	if err == nil || p.Status() != 3 {
		t.Errorf("Stop() = %v with status %d, want an error and status 3", err, p.Status())
	}
	if again := p.Stop(time.Minute); again != err {
		t.Errorf("second Stop() = %v, want %v", again, err)
	}
}

func TestStopKillsAProgramThatIgnoresSignals(t *testing.T) {
	p := startShell(t, "trap '' TERM QUIT")
	if err := p.Stop(10 * time.Millisecond); !errors.Is(err, ErrDoesNotStop) {
		t.Errorf("Stop() = %v, want %v", err, ErrDoesNotStop)
	}
	if !p.Ended() || p.Status() != -1 {
		t.Errorf("status = %d, want -1", p.Status())
	}
}

func TestLogKeepsBothOutputsOfEveryRun(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	for _, script := range []string{"echo first", "echo second >&2"} {
		p, err := StartWithLog(exec.Command("sh", "-c", script), log)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	const want = "first\nsecond\n"
	if got, err := os.ReadFile(log); string(got) != want {
		t.Errorf("log = %q, %v; want %q", got, err, want)
	}
}
