// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func script(text string) []string { return []string{"--", "sh", "-c", text, "sh"} }

func TestAKillReachesAllProcessesOfTheCommand(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"timeout":   `timeout 600 "$@" & trap 'kill $!' TERM; wait; wait`,
		"an orphan": `(setsid "$@" &); exec sleep 600`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			starts := filepath.Join(t.TempDir(), "starts")
			o := call(t, orders(t), flags("--topic orders=1 --scenario killed-after-commit"), script(text), app("hasty", "starts="+starts)[1:])
			o.want(t, 1, "killed-after-commit: lost 4 of 12 records")
			assert.Equal(t, "the starts", len(started(t, starts)), 4)
		})
	}
}

func TestWhatResetStartsLivesUntilTheEnd(t *testing.T) {
	t.Parallel()
	servers := filepath.Join(t.TempDir(), "servers")
	reset := "touch " + servers + "; for id in $(cat " + servers + "); do kill -0 $id || exit 9; done; " +
		"setsid sleep 600 >/dev/null & echo $! >>" + servers
	call(t, orders(t), []string{"--reset", reset, "--scenario", "killed-after-commit"}, app()).want(t, 0)
	assert.Equal(t, "the servers", len(started(t, servers)), 3)
}

// The test plays a service such as Docker's daemon, which starts the application at the command's request, and passes SIGTERM on.
func TestAnApplicationBeyondTheKillIsUnknownAndSpared(t *testing.T) {
	t.Parallel()
	requests := filepath.Join(t.TempDir(), "requests")
	assert.NoError(t, syscall.Mkfifo(requests, 0o600))
	queue := assert.Must(os.OpenFile(requests, os.O_RDWR, 0))
	var latest *exec.Cmd
	var service sync.WaitGroup
	service.Go(func() {
		for lines := bufio.NewScanner(queue); lines.Scan() && lines.Text() != "end"; {
			if lines.Text() == "stop" {
				endProcess(latest)
				continue
			}
			latest = exec.CommandContext(t.Context(), assert.Must(os.Executable()), "application", lines.Text(), "hasty")
			assert.NoError(t, latest.Start())
		}
	})

	client := script(`trap 'echo stop >` + requests + `; exit' TERM; echo {brokers} >` + requests + `; sleep 600 & wait`)
	o := call(t, orders(t), flags("--parallel 1 --scenario killed-after-commit,broker-restart"), client)
	assert.Must(queue.WriteString("end\n"))
	service.Wait()
	queue.Close()
	o.want(t, 2, "killed-after-commit: unknown: the application's connections stayed open", "a process of an earlier scenario is still running")

	var state syscall.WaitStatus
	if id, _ := syscall.Wait4(latest.Process.Pid, &state, syscall.WNOHANG, nil); id > 0 && state.Signaled() {
		t.Errorf("the service's process has got the signal %v", state.Signal())
	}
	endProcess(latest)
}

// In a new PID namespace, /proc still lists the outer ids, which mean other processes there.
func TestAKeeperRefusesTheProcOfAnotherNamespace(t *testing.T) {
	t.Parallel()
	mark := filepath.Join(t.TempDir(), "mark")
	cmd := exec.CommandContext(t.Context(), assert.Must(os.Executable()), "crash-test", "--"+keeperFlag, "--", "touch", mark)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	cmd.ExtraFiles = []*os.File{assert.Must(os.Create(filepath.Join(t.TempDir(), "status")))}
	defer cmd.ExtraFiles[0].Close()
	assert.Must(cmd.StdinPipe()) // The end of the input would kill the command.
	if err := cmd.Start(); err != nil {
		t.Skipf("this user cannot create a PID namespace: %v", err)
	}

	_ = cmd.Wait() // The test program has no status for this error.
	if _, err := os.Stat(mark); err == nil {
		t.Error("the keeper has started a command whose processes it cannot tell from others")
	}
}

func endProcess(cmd *exec.Cmd) {
	cmd.Process.Signal(syscall.SIGKILL)
	cmd.Wait()
}

func TestNothingOutlivesAKilledCommand(t *testing.T) {
	t.Parallel()
	starts := filepath.Join(t.TempDir(), "starts")
	args := slices.Concat(flags("crash-test"), orders(t), script(`(setsid "$@" &); exec sleep 600`), app("deaf", "starts="+starts)[1:])
	cmd := exec.CommandContext(t.Context(), assert.Must(os.Executable()), args...)
	cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir())
	assert.NoError(t, cmd.Start())
	var id int
	await.True(t, "the application's start", func() bool {
		text, _ := os.ReadFile(starts)
		id, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return id != 0
	})

	endProcess(cmd)
	await.True(t, "the application's end", func() bool { return syscall.Kill(id, 0) != nil })
}
