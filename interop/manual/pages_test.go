//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Package manual runs the commands and programs that the manual shows.
package manual

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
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
		"docs/guide/concepts.md", "docs/guide/connect/README.md", "docs/guide/share-groups.md",
		"docs/guide/backup.md", "docs/guide/transactions.md", "docs/guide/schema-registry.md",
		"docs/guide/uses/event-sourcing.md", "docs/guide/keys.md", "docs/guide/conditional-appends.md",
		"docs/guide/connect/converters.md",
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

// The README's first command must need no other step. The variables only keep the broker's files
// out of the checkout, and give the broker free ports.
func TestReadmeRunsTheProgram(t *testing.T) {
	fixture.LongFormOnly(t) // It links the program once more.
	t.Parallel()
	steps := stepsOf(t, "README.md")
	broker := fixture.FreeAddr(t)
	term := &terminal{Folder: fixture.NewFolder(t)}
	term.env = append(os.Environ(), "KAFKA_BROKERS="+broker,
		"GREGOR_LISTENERS=PLAINTEXT://"+broker, "GREGOR_HTTP_LISTENER=none", "GREGOR_LOG_DIRS="+term.File("data"))
	root, err := filepath.Abs(checkout)
	fixture.Check(t, err)

	cmd, output := term.command(context.Background(), "cd "+root+"; exec "+steps[0].text)
	run := process.StartInTest(t, cmd)
	defer func() { _ = run.Stop(await.Limit) }() // make passes the signal on, and then reports a failure.

	for !strings.Contains(output.String(), " started in ") { // The build has no limit but the test's own.
		if run.Ended() {
			t.Fatalf("%sended with\n%s", steps[0].text, output)
		}
		time.Sleep(time.Second)
	}
	fixture.Check(t, term.run("cd "+root+"\n{\n"+steps[1].text+"} 2>/dev/null", "hello\n"))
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
