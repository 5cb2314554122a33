// SPDX-License-Identifier: Apache-2.0

//go:build unix

package program_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// withTestBroker prepares `gregor test-broker`. A script of the shell finds gregor in $SELF.
func withTestBroker(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(within(t, await.Limit), os.Args[0], append([]string{"test-broker"}, args...)...)
	cmd.Env = append(os.Environ(), asGregor+"=1", "SELF="+os.Args[0], "HOME="+t.TempDir())
	cmd.Env = append(cmd.Env, "KAFKA_PROFILE=missing", "KAFKA_BOOTSTRAP_SERVERS=old")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // It must not take the terminal of the developer.
	assert.Must(cmd.StdinPipe())                         // $SELF ends with its input.
	return cmd
}

func TestTheTestBrokerRunsACommand(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		args   []string
		status int
		output string
	}{
		"success": {
			[]string{"--nodes", "2", "--registry", "--", "sh", "-c", `printf '\033%s %s' $KAFKA_BOOTSTRAP_SERVERS $SCHEMA_REGISTRY_URL`},
			0, `^\033127.0.0.1:\d+,127.0.0.1:\d+ http://127.0.0.1:\d+$`,
		},
		"failure": {
			[]string{"-o", "num.partitions=2", "--", "sh", "-c", `"$SELF" topic create orders && exit 7`},
			7, `(?s)status 7.*orders-1: start offset 0`,
		},
		"signal":          {[]string{"--", "sh", "-c", "kill -9 $$"}, 137, "status 137"},
		"no such program": {[]string{"--", "no-such-program"}, 127, "no-such-program"},
		"no program":      {[]string{"--", os.DevNull}, 126, "permission denied"},
		"no dashes":       {[]string{"true"}, 2, "a command after --"},
		"no command":      {[]string{"--nodes", "3"}, 2, "a command after --"},
		"wrong setting":   {[]string{"-o", "num.partition=2", "--", "true"}, 2, `did you mean "num.partitions"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cmd := withTestBroker(t, c.args...)
			output, _ := cmd.CombinedOutput() // The status tells.
			if status := cmd.ProcessState.ExitCode(); status != c.status || !regexp.MustCompile(c.output).Match(output) {
				t.Errorf("the status is %d after the output %q, want %d and %s", status, output, c.status, c.output)
			}
		})
	}
}

// awaitWatcher waits until gregor has its second child, which kills the command's process group. The command starts first, so on a
// busy machine it can be ready before that. Only a system that lists the children of a thread can tell.
func awaitWatcher(t *testing.T, pid int) {
	await.True(t, "the watcher of the command", func() bool {
		lists, children := assert.Must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))), 0
		for _, file := range lists {
			text, _ := os.ReadFile(file) // The thread may have ended.
			children += len(bytes.Fields(text))
		}
		return len(lists) == 0 || children >= 2
	})
}

func TestTheTestBrokerLeavesNoProcessOfItsCommand(t *testing.T) {
	t.Parallel()
	// The end of the output proves that all processes have ended, because each of them has the pipe.
	// The command still has its broker after a signal.
	const script = `trap '"$SELF" topic create last >/dev/null && exit 5' INT TERM
		(trap "" INT TERM; echo ready; exec sleep 600) & wait`
	for sig, status := range map[syscall.Signal]int{syscall.SIGINT: 5, syscall.SIGTERM: 5, syscall.SIGKILL: -1} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			cmd := withTestBroker(t, "--", "sh", "-c", script)
			out := bufio.NewReader(assert.Must(cmd.StdoutPipe()))
			assert.NoError(t, cmd.Start())
			assert.Equal(t, "the first line", assert.Must(out.ReadString('\n')), "ready\n")
			awaitWatcher(t, cmd.Process.Pid)

			assert.NoError(t, cmd.Process.Signal(sig))
			assert.Must(io.ReadAll(out))
			_ = cmd.Wait() // The status tells.
			assert.Equal(t, "the status", cmd.ProcessState.ExitCode(), status)
		})
	}
}
