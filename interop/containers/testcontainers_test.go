// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

const testcontainersHeading = "# Testcontainers"

var placeOfLines = regexp.MustCompile(`.*The lines of the guide go here\.`)

func useTestcontainers(t *testing.T) {
	t.Helper()
	useImage(t)
	run(t, "bash", "-ec", guideBlocks(t, "testing.md", testcontainersHeading, "sh")[0])

	t.Setenv("ROUND_TRIP", assert.Must(filepath.Abs("testcontainers/round-trip")))
	// The reaper and the checks would pull images.
	t.Setenv("TESTCONTAINERS_RYUK_DISABLED", "true")
	t.Setenv("TESTCONTAINERS_CHECKS_DISABLE", "true")
	// The engine is in this network even if the suite itself runs in a container.
	t.Setenv("TESTCONTAINERS_HOST_OVERRIDE", "localhost")
	t.Setenv("TESTCONTAINERS_CONNECTION_MODE", "docker_host")
	// A .testcontainers.properties of the user could name another engine.
	t.Setenv("HOME", t.TempDir())
}

// Each library runs the lines of the guide, as they are and with the changes that the guide mentions.
func TestTestcontainers(t *testing.T) {
	libraries := fixture.Cache("testcontainers")
	languages := map[string]struct {
		frame   string
		command []string
	}{
		"python": {"python/program.py", []string{libraries + "/python/bin/python"}},
		"js":     {"node/program.mjs", []string{"node"}},
		"java":   {"java/Program.java", []string{"java", "-XX:TieredStopAtLevel=1", "-Duser.home=" + t.TempDir(), "-cp", libraries + "/java/libs/*"}},
	}

	for _, c := range []struct {
		name, language string
		changes        []string
	}{
		{"Python", "python", nil},
		{"Python with KRaft", "python", []string{`latest")`, `8.0.0").with_kraft()`}},
		{"Node", "js", nil},
		{"Java", "java", nil},
		{"Java for Confluent", "java", []string{"apache/kafka", "confluentinc/cp-kafka", "KafkaContainer", "ConfluentKafkaContainer"}},
		{"Java with ZooKeeper", "java", []string{"apache/kafka", "confluentinc/cp-kafka", "kafka.KafkaContainer", "containers.KafkaContainer"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			useTestcontainers(t)
			lines := guideBlocks(t, "testing.md", testcontainersHeading, c.language)[0]
			for change := range slices.Chunk(c.changes, 2) {
				wantText(t, "the guide", lines, change[0])
				lines = strings.ReplaceAll(lines, change[0], change[1])
			}

			language, dir := languages[c.language], t.TempDir()
			file := filepath.Join(dir, filepath.Base(language.frame))
			program := placeOfLines.ReplaceAllLiteralString(readText(t, "testcontainers", language.frame), lines)
			fixture.Check(t, os.WriteFile(file, []byte(program), 0o644))
			fixture.Check(t, os.Symlink(libraries+"/node/node_modules", filepath.Join(dir, "node_modules")))
			wantText(t, "the output", run(t, language.command[0], append(language.command[1:], file)...), kcatRecord)
		})
	}

	t.Run("Go", func(t *testing.T) {
		useTestcontainers(t)
		source := strings.ReplaceAll(readText(t, "testcontainers/go/kafka_test.go"), "\n\t", "\n")
		wantText(t, "the compiled test", source, guideBlocks(t, "testing.md", testcontainersHeading, "go")[0])
		wantText(t, "the output", run(t, libraries+"/go.test"), kcatRecord)
	})
}
