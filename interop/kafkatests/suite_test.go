//go:build interop

// SPDX-License-Identifier: Apache-2.0

package kafkatests

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

// Each JVM has its own ports, below those that Linux gives to outgoing connections.
const firstPort, allPorts = 10_000, 22_000

func TestFirstLayout(t *testing.T) { runGroups(t, firstLayout) }

func TestSecondLayout(t *testing.T) {
	fixture.LongFormOnly(t)
	runGroups(t, secondLayout)
}

func runGroups(t *testing.T, l layout) {
	t.Parallel()
	groups, expected := suiteFiles(t)
	only := strings.Fields(os.Getenv("INTEROP_KAFKA_TESTS"))
	started := 0
	for i, g := range withShardOfClasses(t, groups, l) {
		run := jvm{threads: g.threads, layout: l, ports: allPorts / (2 * len(groups))}
		run.firstPort = firstPort + (2*i+int(l))*run.ports
		for _, c := range g.classes {
			if argument := runnerArgument(c, only, expected); argument != "" {
				run.classes = append(run.classes, argument)
			}
		}
		if len(run.classes) == 0 || !isInForm(g) {
			continue
		}

		started++
		t.Run(g.name, func(t *testing.T) {
			t.Parallel()
			results := run.results(t)
			v := judge(results, expected)
			if onKafka() {
				v = judge(results, nil)
			}
			if len(only) == 0 {
				v.checkComplete(results, g.classes, l, expected)
			} else if len(results) == 0 && l == firstLayout {
				t.Error("INTEROP_KAFKA_TESTS selects no method")
			}
			report(t, v)
		})
	}
	if started == 0 && l == firstLayout {
		t.Error("no class is selected")
	}
}

// withShardOfClasses returns the groups, each with those of its classes that have tests in the layout and belong to the shard.
// A whole group would be too long for a part of a slice.
func withShardOfClasses(t *testing.T, groups []group, l layout) []group {
	type place struct{ group, class int }
	var places []place
	selected := slices.Clone(groups)
	for i, g := range groups {
		selected[i].classes = nil
		for j, c := range g.classes {
			if c.tests[l] > 0 {
				places = append(places, place{i, j})
			}
		}
	}

	for _, p := range seeds.Shard(t, places) {
		selected[p.group].classes = append(selected[p.group].classes, groups[p.group].classes[p.class])
	}
	return selected
}

func isInForm(g group) bool {
	form := "long"
	if os.Getenv("REQUIRED_ONLY") != "" {
		form = "required"
	} else if testing.Short() {
		form = "short"
	}
	return slices.Index(forms, g.form) <= slices.Index(forms, form)
}

func onKafka() bool { return os.Getenv("INTEROP_ON_KAFKA") != "" }

func report(t *testing.T, v *verdict) {
	for _, problem := range v.problems {
		t.Errorf("%.600s", problem)
	}
	t.Log(v.summary())
	if t.Failed() {
		t.Logf("the traces, settings and logs are in %s", outputDir(t))
	}
}

func outputDir(t *testing.T) string { return fixture.Cache("kafkatests", "output", t.Name()) }

// jvm is one run of java/runner/Runner.java.
type jvm struct {
	classes   []string
	threads   int
	layout    layout
	firstPort int
	ports     int
}

func (j jvm) results(t *testing.T) []result {
	out, tmp := outputDir(t), t.TempDir()
	fixture.Check(t, os.RemoveAll(out))
	fixture.Check(t, os.MkdirAll(out, 0o755))
	log, err := os.Create(filepath.Join(out, "java.log"))
	fixture.Check(t, err)
	defer log.Close()

	runner := []string{"gregor.Runner", out, strconv.Itoa(j.threads)}
	cmd := exec.CommandContext(t.Context(), "java", slices.Concat(j.flags(tmp), runner, j.classes)...)
	cmd.Dir = tmp
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Run(); err != nil {
		t.Errorf("the JVM has failed: %v; see %s", err, log.Name())
	}
	t.Logf("the JVM and its nodes took %.0f s of processor time", (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds())
	return parsed(t, parseResults, read(t, filepath.Join(out, "results.tsv")))
}

func (j jvm) flags(tmp string) []string {
	libs := fixture.Cache("kafkatests", "libs")
	path := []string{fixture.Cache("kafkatests", "classes"), filepath.Join(libs, "*")}
	if onKafka() {
		server, _ := filepath.Glob(filepath.Join(libs, "kafka_*[0-9].jar")) // Its classes then hide ours.
		path = append(server, path...)
	}

	return []string{
		// Most code runs only a few times, so the optimising compiler and the verifier would cost more than the tests.
		"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
		"-XX:ReservedCodeCacheSize=160m", "-Xms256m", "-Xmx1500m",
		"-Djava.util.concurrent.ForkJoinPool.common.parallelism=32",      // Tests block threads of this pool.
		"--add-exports=java.security.jgss/sun.security.krb5=ALL-UNNAMED", // The KDC of the tests uses this package.
		"-Dgregor.keys=" + fixture.Cache("kafkatests", "keys"),
		"-Djava.io.tmpdir=" + tmp,
		"-Dlog4j2.configurationFile=" + fixture.Cache("kafkatests", "classes", "log4j2.properties"),
		"-Dgregor.program=" + fixture.Cache("gregor"),
		fmt.Sprint("-Dgregor.first.port=", j.firstPort),
		fmt.Sprint("-Dgregor.ports=", j.ports),
		fmt.Sprint("-Dgregor.second.layout=", j.layout == secondLayout),
		fmt.Sprint("-Dgregor.count=", os.Getenv("INTEROP_COUNT") != ""),
		"-cp", strings.Join(path, string(filepath.ListSeparator)),
	}
}
