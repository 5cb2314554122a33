// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"gregor/interop/fixture"
)

func readText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	fixture.Check(t, err)
	return string(text)
}

// guideBlocks returns the code in one language that a page of the guide shows after a heading.
func guideBlocks(t *testing.T, page, heading, language string) (blocks []string) {
	t.Helper()
	_, text, _ := strings.Cut(readText(t, repository, "docs/guide", page), heading)
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no block of %s after %q", page, language, heading)
	}
	return blocks
}

// Each block runs on an empty engine, and a broker that it starts must serve a client on the host.
func TestCommandsOfTheGuide(t *testing.T) {
	for i, block := range guideBlocks(t, "container.md", "# Containers", "sh") {
		t.Run(fmt.Sprint(i+1), func(t *testing.T) {
			useImage(t)
			for line := range strings.Lines(strings.NewReplacer("\\\n", "", "amd64", runtime.GOARCH).Replace(block)) {
				// TestDockerfile builds with the first command, and interop/run with the second.
				if strings.HasPrefix(line, "docker build") || strings.HasPrefix(line, "release/images") {
					continue
				}
				run(t, "env", "--chdir", repository, "bash", "-eo", "pipefail", "-c", line)
				for _, c := range allContainers(t) {
					c.awaitHealthy(t)
				}
			}

			if len(allContainers(t)) > 0 {
				kcat{broker: "localhost:9092"}.write(t, "parcels")
			}
			if strings.Contains(block, "9644:9644") {
				wantConsole(t, "9644")
			}
		})
	}
}
