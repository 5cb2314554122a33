//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Package packages installs the packages for Python, Node and Java from their built files, as the guide says, and uses them.
package packages

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

const (
	repository = "../.."
	nobody     = 65534

	// quickStart has the options of a JVM that runs only for seconds.
	quickStart = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData"

	// reports matches the broker's reports in the output of the two examples, which differ in their faults.
	reports = `(?s)billing: .*lose the response to Produce[^:]*: hit 1 .*billing: .*TOPIC_AUTHORIZATION_FAILED: hit 1 `
)

// project is a user's project outside the checkout. Its commands run without root and without Go.
type project struct {
	// root contains the built packages in gregor/dist/packages, the project in shop, and the user's folders home and tmp.
	root string
	env  []string
}

// newProject builds one language's packages from the program that interop/run has built.
func newProject(t *testing.T, language string) project {
	t.Helper()
	root := t.TempDir()
	for folder := root; strings.HasPrefix(folder, os.TempDir()); folder = filepath.Dir(folder) {
		fixture.Check(t, os.Chmod(folder, assert.Must(os.Stat(folder)).Mode()|0o011))
	}
	p := project{root: root}.with("HOME="+root+"/home", "TMPDIR="+root+"/tmp", "LANG=C.UTF-8", "NO_COLOR=1")
	p = p.with(fmt.Sprintf("PATH=%s/shop/venv/bin:%[1]s/bin:/usr/bin:/bin", root))

	for _, folder := range []string{"bin", "home", "shop", "tmp"} {
		fixture.Check(t, os.Mkdir(p.path(folder), 0o777))
		fixture.Check(t, os.Chmod(p.path(folder), 0o777))
	}
	fixture.Check(t, os.Symlink("/bin/false", p.path("bin/go")))
	for _, tool := range []string{"node", "npm", "java", "javac", "mvn"} {
		fixture.Check(t, os.Symlink(assert.Must(exec.LookPath(tool)), p.path("bin", tool)))
	}
	// The python3 on the PATH may be a version manager's script in root's home, which the project's user cannot read.
	python := asDeveloper(t, `python3 -c 'import os, sys; print(os.path.realpath(sys.executable), end="")'`)
	fixture.Check(t, os.Symlink(python, p.path("bin/python3")))

	if language != "" {
		asDeveloper(t, fmt.Sprintf("JAVA_TOOL_OPTIONS='%s' GREGOR='%s' LANGUAGES=%s release/packages '%s'",
			quickStart, fixture.Cache("gregor"), language, p.packages()))
	}
	return p
}

func (p project) path(parts ...string) string { return filepath.Join(p.root, filepath.Join(parts...)) }

func (p project) packages() string { return p.path("gregor/dist/packages") }

// with returns the same project with more variables, each of the form NAME=value.
func (p project) with(variables ...string) project {
	p.env = slices.Concat(p.env, variables)
	return p
}

// asDeveloper runs a script in the checkout, as the user of the suite.
func asDeveloper(t *testing.T, script string) string {
	t.Helper()
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = repository
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// add copies files into the project, since its user may not be able to read the checkout or the cache. The sources are shell patterns.
func (p project) add(t *testing.T, sources, destination string) {
	t.Helper()
	asDeveloper(t, fmt.Sprintf("cp -R %s '%s'; chmod -R a+rX '%[2]s'", sources, p.path(destination)))
}

func (p project) write(t *testing.T, file, text string) {
	t.Helper()
	fixture.Check(t, os.WriteFile(p.path("shop", file), []byte(text), 0o644))
}

func (p project) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = p.path("shop"), p.env, 10*time.Second
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	return cmd
}

func (p project) try(t *testing.T, script string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	out, err := p.command(ctx, script).CombinedOutput()
	return string(out), err
}

// passes runs a script that must succeed, and whose output must match each pattern.
func (p project) passes(t *testing.T, script string, patterns ...string) {
	t.Helper()
	out, err := p.try(t, script)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	wantMatches(t, script, out, patterns)
}

// fails runs a script that must fail, and whose output must match each pattern.
func (p project) fails(t *testing.T, script string, patterns ...string) {
	t.Helper()
	out, err := p.try(t, script)
	if err == nil {
		t.Fatalf("%s succeeded, want a failure:\n%s", script, out)
	}
	wantMatches(t, script, out, patterns)
}

func wantMatches(t *testing.T, script, out string, patterns []string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Fatalf("the output of %s does not match %s:\n%s", script, pattern, out)
		}
	}
}

// processes returns the command lines of the user's processes by their ids. They are known by the project's variable HOME.
func (p project) processes() map[int]string {
	found := map[int]string{}
	for _, file := range assert.Must(filepath.Glob("/proc/[0-9]*/environ")) {
		environment, _ := os.ReadFile(file) // The process may have ended.
		if bytes.Contains(environment, []byte("HOME="+p.path("home")+"\x00")) {
			line, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
			found[assert.Must(strconv.Atoi(filepath.Base(filepath.Dir(file))))] = strings.ReplaceAll(string(line), "\x00", " ")
		}
	}
	return found
}

func (p project) brokers() (count int) {
	for _, line := range p.processes() {
		if strings.HasSuffix(line, " test-broker ") {
			count++
		}
	}
	return count
}

func (p project) files(t *testing.T) (all []string) {
	t.Helper()
	for _, folder := range []string{"home", "shop", "tmp"} {
		fixture.Check(t, filepath.WalkDir(p.path(folder), func(file string, _ fs.DirEntry, err error) error {
			all = append(all, file)
			return err
		}))
	}
	return all
}

// leavesNothing fails if the steps leave a broker, or a new file in the project or in the user's folders.
func (p project) leavesNothing(t *testing.T, steps func()) {
	t.Helper()
	before := map[string]bool{}
	for _, file := range p.files(t) {
		before[file] = true
	}
	steps()

	await.Until(t, "the end of all brokers", func() (bool, string) { return p.brokers() == 0, fmt.Sprint(p.processes()) })
	if added := slices.DeleteFunc(p.files(t), func(file string) bool { return before[file] }); len(added) > 0 {
		t.Errorf("these files were left behind: %q", added)
	}
}

// killWhenReady starts a command that prints "ready" and waits, and kills it. Processes that it has forked live until the test ends.
func (p project) killWhenReady(t *testing.T, command string) {
	t.Helper()
	t.Cleanup(func() {
		for pid := range p.processes() {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	// Unlike a pipe, a file does not make the wait for the command also wait for its forks.
	log := filepath.Join(t.TempDir(), "output")
	run := assert.Must(process.StartWithLog(p.command(t.Context(), "exec "+command), log))
	await.Match(t, func() string { return string(assert.Must(os.ReadFile(log))) }, "ready")
	assert.Equal(t, "the brokers before the kill", p.brokers(), 1)
	run.Kill()
}

// manyTests is the number of tests in a row, and of those that run eight at a time.
func manyTests() (inARow, atOnce int) {
	if os.Getenv("REQUIRED_ONLY") != "" {
		return 5, 16
	}
	return 500, 80
}

// oneIfRequired returns all cases that repeat an example of the guide, but only one of them for the required checks.
func oneIfRequired[Case any](t *testing.T, cases []Case) []Case {
	if os.Getenv("REQUIRED_ONLY") == "" {
		return cases
	}
	sample := seeds.OneIn(t, len(cases))
	return slices.DeleteFunc(cases, func(Case) bool { return sample.Skip() })
}

// guideBlocks returns the blocks of one language in a section of the guide.
func guideBlocks(t *testing.T, heading, language string) (blocks []string) {
	t.Helper()
	_, section, _ := strings.Cut(string(assert.Must(os.ReadFile(repository+"/docs/guide/testing.md"))), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	forThisProcessor := strings.NewReplacer()
	if runtime.GOARCH == "arm64" {
		forThisProcessor = strings.NewReplacer("linux-x64", "linux-arm64", "linux-x86_64", "linux-aarch_64")
	}
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, forThisProcessor.Replace(match[1]))
	}
	if len(blocks) == 0 {
		t.Fatalf("the guide's section %s has no block of %s", heading, language)
	}
	return blocks
}

// replaced fails unless the text contains each of the old parts. The changes are pairs of an old and a new part.
func replaced(t *testing.T, text string, changes ...string) string {
	t.Helper()
	for change := range slices.Chunk(changes, 2) {
		if !strings.Contains(text, change[0]) {
			t.Fatalf("%q is not in this text:\n%s", change[0], text)
		}
		text = strings.Replace(text, change[0], change[1], 1)
	}
	return text
}
