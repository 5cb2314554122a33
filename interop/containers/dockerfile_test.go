// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"strings"
	"testing"

	"gregor/interop/fixture"
)

// The Dockerfile gives the same image as release/images, except for what needs the history of the repository.
func TestDockerfile(t *testing.T) {
	useImage(t)
	const built = "localhost/from-dockerfile"
	run(t, "./build-image", fixture.Cache(), built)

	got, want := describeImage(t, built), describeImage(t, image)
	if got != want {
		t.Errorf("the Dockerfile's image differs from the archive: %s", fixture.FirstDifference(got, want))
	}

	c := start(t, "-p", "9092:9092", built)
	c.awaitHealthy(t)
	wantText(t, "the version", c.run(t, "gregor version"), strings.TrimSpace(run(t, repository+"/release/version")))
	client := kcat{broker: "localhost:9092"}
	client.write(t, "parcels")
	client.read(t, "parcels")
}

// describeImage lists the settings of an image, and the type, mode, owner and content of its files.
func describeImage(t *testing.T, name string) string {
	t.Helper()
	const settings = `{{with .Config}}{{.User}} {{.Env}} {{.Entrypoint}} {{.Cmd}} {{.WorkingDir}} {{.ExposedPorts}} {{.Volumes}}
		{{index .Labels "org.opencontainers.image.licenses"}}{{end}} {{json .HealthCheck}}`
	const files = `cd "$(podman image mount "$0")"
		find . -mindepth 1 -printf '%p %M %U:%G %l\n' | sort
		find . -type f ! -path ./usr/bin/gregor | sort | xargs sha256sum`
	return run(t, "podman", "image", "inspect", "--format", settings, name) + run(t, "bash", "-eo", "pipefail", "-c", files, name)
}
