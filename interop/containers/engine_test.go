// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

// Package containers runs the image, the compose files and the systemd unit under a real container engine.
package containers

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/interop/fixture"
)

// TestMain starts the tests again in the namespaces of the script engine. They share its network, so a test that
// publishes a fixed port must not call t.Parallel.
func TestMain(m *testing.M) {
	// The tests remove all containers and volumes, so they must never meet another engine.
	if os.Getenv("CONTAINERS_STORAGE_CONF") == os.Getenv("ENGINE_DIR")+"/storage.conf" && os.Getppid() == 1 {
		os.Exit(m.Run())
	}

	err := syscall.Exec("./engine", append([]string{"./engine"}, os.Args...), os.Environ())
	fmt.Fprintln(os.Stderr, "start the engine:", err)
	os.Exit(1)
}

// commandLimit ends a command that hangs. It is long enough for the build of an image on a loaded machine.
const commandLimit = 10 * time.Minute

// try runs a program, such as docker or podman, and returns its standard output. An error contains both outputs.
func try(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandLimit)
	defer cancel()

	var diagnostics strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr, cmd.WaitDelay = &diagnostics, 10*time.Second
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &diagnostics)
	}
	return string(out), err
}

// run is try for a program that must succeed.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := try(program, args...)
	fixture.Check(t, err)
	return out
}

// container is the id or the name of a container.
type container string

// start is `podman run --detach`. The container is removed when the test ends, and a test that fails shows its log.
func start(t *testing.T, args ...string) container {
	t.Helper()
	c := container(strings.TrimSpace(run(t, "podman", append([]string{"run", "--detach"}, args...)...)))
	t.Cleanup(func() { c.remove(t) })
	return c
}

// remove kills the container and deletes its anonymous volumes. It may be called twice.
func (c container) remove(t *testing.T) {
	t.Helper()
	if t.Failed() {
		t.Logf("the log of %.12s:\n%s", c, c.log())
	}
	run(t, "podman", "rm", "--force", "--ignore", "--volumes", "--time=0", string(c))
}

func (c container) log() string {
	out, _ := exec.Command("podman", "logs", string(c)).CombinedOutput() // The output has the reason of a failure.
	return string(out)
}

// try runs a shell's command line in the container.
func (c container) try(line string) (string, error) {
	return try("podman", "exec", string(c), "/bin/sh", "-c", line)
}

func (c container) run(t *testing.T, line string) string {
	t.Helper()
	out, err := c.try(line)
	fixture.Check(t, err)
	return out
}
