// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

const repository = "../.."

// image is the full name that Docker's client means by gregor.
const image = "docker.io/library/gregor:latest"

// loadImage loads the archive that interop/run has built.
var loadImage = sync.OnceValue(func() error {
	_, err := try("bash", "-ec", `cd "$0"; docker load -i "dist/gregor-$(release/version)-docker-$1.tar"; podman tag gregor "$2"`,
		repository, runtime.GOARCH, image)
	return err
})

// useImage gives the whole engine to a test, which must not be parallel, and empties the engine afterwards.
func useImage(t *testing.T) {
	t.Helper()
	fixture.Check(t, loadImage())
	t.Cleanup(func() {
		removeContainers(t)
		run(t, "podman", "volume", "rm", "--all")
	})
}

func allContainers(t *testing.T) (all []container) {
	t.Helper()
	for name := range strings.FieldsSeq(run(t, "podman", "ps", "--all", "--format={{.Names}}")) {
		all = append(all, container(name))
	}
	return all
}

func removeContainers(t *testing.T) {
	t.Helper()
	for _, c := range allContainers(t) {
		c.remove(t)
	}
}

// startBroker runs the image with options that have spaces between them, and waits until the broker is healthy.
func startBroker(t *testing.T, options string) container {
	t.Helper()
	c := start(t, append(strings.Fields(options), image)...)
	c.awaitHealthy(t)
	return c
}

// awaitHealthy waits for the line that scripts wait for, and runs the health check. Podman schedules checks only under systemd.
func (c container) awaitHealthy(t *testing.T) {
	t.Helper()
	await.Until(t, "the health of "+string(c), func() (bool, string) {
		_, err := try("podman", "healthcheck", "run", string(c))
		if err != nil && c.inspect(t, ".State.Running") != "true" {
			t.Fatalf("%s has ended:\n%s", c, c.log())
		}
		return err == nil, fmt.Sprint(err)
	})
	await.Match(t, c.log, "Transitioning from RECOVERY to RUNNING")
}

func (c container) inspect(t *testing.T, field string) string {
	t.Helper()
	return strings.TrimSpace(run(t, "podman", "container", "inspect", "--format={{"+field+"}}", string(c)))
}

// awaitExit returns the container's exit status.
func (c container) awaitExit(t *testing.T) string {
	t.Helper()
	return strings.TrimSpace(run(t, "podman", "wait", string(c)))
}

func (c container) stop(t *testing.T) {
	t.Helper()
	run(t, "podman", "stop", "--time=120", string(c))
	assert.Equal(t, "the status after SIGTERM", c.awaitExit(t), "0")
}

func wantText(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%s lacks %q:\n%s", what, want, got)
	}
}

// hostDirectory returns a directory that only its owner may write.
func hostDirectory(t *testing.T, owner int) string {
	t.Helper()
	dir := t.TempDir()
	fixture.Check(t, os.Chown(dir, owner, 0))
	fixture.Check(t, os.Chmod(dir, 0o755))
	return dir
}
