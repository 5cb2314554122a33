//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Package manual runs the commands and programs that the manual shows.
package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/interop/fixture"
)

const checkout = "../.."

// step is a block of commands, or a program to save.
type step struct {
	file    string // of a program
	text    string
	want    string // the output of the commands, if the page shows it
	repeats bool
}

var (
	codeBlock   = regexp.MustCompile("(?ms)^(?:<!-- test: (\\w+)[^\n]*\n+)?```(\\w*)\n(.*?)^```")
	fileComment = regexp.MustCompile(`^(?://|#) (\w+\.\w+)\n`)
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(checkout, file))
	fixture.Check(t, err)
	return string(text)
}

// stepsOf reads a page by the rules in interop/README.md.
func stepsOf(t *testing.T, page string) (steps []step) {
	t.Helper()
	for _, block := range codeBlock.FindAllStringSubmatch(read(t, page), -1) {
		mark, language, text := block[1], block[2], block[3]
		file := fileComment.FindStringSubmatch(text)
		switch {
		case mark == "skip":
		case mark != "" && mark != "repeat":
			t.Fatalf("%s has the mark %q, want skip or repeat", page, mark)
		case language == "sh":
			steps = append(steps, step{text: text, repeats: mark == "repeat"})
		case language == "text" && len(steps) > 0:
			steps[len(steps)-1].want = text
		case file != nil:
			steps = append(steps, step{file: file[1], text: text})
		}
	}
	if len(steps) == 0 {
		t.Fatalf("%s has no commands", page)
	}
	return steps
}

func TestPages(t *testing.T) {
	t.Parallel()
	for _, page := range []string{
		"docs/guide/clients.md", "README.md", "release/README.archive.md", "docs/guide/getting-started.md",
		"docs/guide/concepts.md", "docs/guide/connect/README.md", "docs/guide/queues.md",
		"docs/guide/backup.md", "docs/guide/transactions.md", "docs/guide/registry-client.md",
		"docs/guide/uses/event-sourcing.md", "docs/guide/uses/commit-log.md", "docs/guide/keys.md", "docs/guide/conditional-appends.md",
	} {
		t.Run(strings.ReplaceAll(page, "/", "-"), func(t *testing.T) {
			t.Parallel()
			terminal := newTerminal(t)
			for _, s := range stepsOf(t, page) {
				terminal.do(s)
			}
		})
	}
}

func TestReadmeBuildsTheProgram(t *testing.T) {
	if testing.Short() {
		t.Skip("it links the program once more")
	}
	t.Parallel()
	install := codeBlock.FindStringSubmatch(read(t, "README.md"))[3]
	script := "cd " + checkout + "\n" + install + "command -v gregor\ngregor version"
	out := fixture.Tool(t, "", "bash", "-ec", script).Good(t).Out
	built, err := filepath.Abs(filepath.Join(checkout, "bin", "gregor"))
	fixture.Check(t, err)
	if !strings.Contains(out, built+"\ngregor ") {
		t.Errorf("got %q, want %s and its version", out, built)
	}
}

func TestExampleJobs(t *testing.T) {
	t.Parallel()
	expect := fixture.StartExample(t, "jobs")
	for _, line := range []string{
		`market.jpg +attempt 1: done`, `busy.jpg +attempt 2: done`, `notes.txt +attempt 1: rejected`,
		`huge.jpg +attempt 3: released`, `dlq.jobs +notes.txt +\w`, `dlq.jobs +huge.jpg +\w`,
	} {
		expect(line)
	}
}
