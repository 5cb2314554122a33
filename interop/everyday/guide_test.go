//go:build interop

// SPDX-License-Identifier: Apache-2.0

package everyday

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/guidecluster"
)

const checkout = "../.."

var (
	shellComment = regexp.MustCompile(`(?m)(^| +)# .*$`)
	continuation = regexp.MustCompile(`(\\|(\|))\n *`)
	heading      = regexp.MustCompile(`(?m)^## (.*)$`)
)

func readFile(name string) string {
	return string(assert.Must(os.ReadFile(filepath.Join(checkout, name))))
}

// readPage puts an empty heading above the page, which makes the page's introduction a section.
func readPage(name string) string { return "\n## \n" + readFile("docs/guide/"+name) }

// commandsOf returns the shell commands of a section such as "topics.md#Create a topic", each on one
// line. The section "topics.md#" is the page's introduction.
func commandsOf(section string) (commands []string) {
	page, title, _ := strings.Cut(section, "#")
	for _, block := range guidecluster.Blocks(readPage(page), title) {
		if block.Language != "sh" {
			continue
		}
		text := continuation.ReplaceAllString(shellComment.ReplaceAllString(block.Text, ""), "$2 ")
		commands = append(commands, strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })...)
	}
	return commands
}

// everydayPages are the pages of the guide on which a test must run every shell block.
var everydayPages = []string{
	"topics.md", "copying-topics.md", "offsets.md",
	"new-cluster.md", "own-ca.md", "replacing-a-machine.md", "rotating-passwords.md", "partitions.md", "nearest-replica.md",
}

// runElsewhere has the pages that the suite manual follows from top to bottom, and the sections that
// other tests follow. Each entry names the file and the call that does so. A block that no test can run
// has the mark "skip" with a reason on its page.
var runElsewhere = map[string]struct{ file, call string }{
	"own-ca.md#Create the certificates":  {"internal/testing/guidecluster/cluster.go", `Follow("Create the certificates")`},
	"own-ca.md#Write the settings":       {"internal/testing/guidecluster/cluster.go", `Follow("Write the settings")`},
	"own-ca.md#Create the administrator": {"internal/testing/guidecluster/cluster.go", `Follow("Create the administrator")`},
	"own-ca.md#Start the nodes":          {"internal/testing/guidecluster/cluster.go", `"Start the nodes"`},
	"new-cluster.md":                     {"interop/containers/joining_test.go", `follow("new-cluster.md"`},
	"replacing-a-machine.md":             {"interop/containers/joining_test.go", `follow("replacing-a-machine.md"`},
	"new-cluster.md#Add an application":  {"interop/manual/secured_test.go", `Follow("Add an application")`},
	"rotating-passwords.md":              {"interop/manual/secured_test.go", `follow("rotating-passwords.md"`},
	"partitions.md":                      {"interop/manual/secured_test.go", `follow("partitions.md"`},
	"nearest-replica.md":                 {"interop/manual/secured_test.go", `follow("nearest-replica.md"`},
}

// A job fails unless it runs every command of the sections that it follows, so this test needs no cluster.
func TestEveryBlockOfTheEverydayPagesIsRun(t *testing.T) {
	followed := map[string]bool{}
	for _, j := range slices.Concat(jobs, recipes, guardedJobs, recordJobs) {
		for _, section := range j.follows {
			followed[section] = true
		}
	}
	for name, by := range runElsewhere {
		followed[name] = strings.Contains(readFile(by.file), by.call)
	}

	for _, name := range everydayPages {
		page := readPage(name)
		for _, title := range heading.FindAllStringSubmatch(page, -1) {
			section := name + "#" + title[1]
			withPage := followed[name] && title[1] != "" // The suite manual leaves out a page's introduction.
			if len(commandsOf(section)) > 0 && !followed[section] && !withPage {
				t.Errorf("no test runs the commands of %s", section)
			}
		}
		if regexp.MustCompile(`<!-- test: skip,? *-->`).MatchString(page) {
			t.Errorf("%s skips a block without a reason", name)
		}
	}
}

func TestEachJobHasItsSections(t *testing.T) {
	assert.Equal(t, "the number of jobs", len(jobs), 40)
	for _, j := range slices.Concat(jobs, recipes, guardedJobs, recordJobs) {
		for _, section := range slices.Concat(j.follows, j.consults) {
			if len(commandsOf(section)) == 0 {
				t.Errorf("%s needs the commands of %s, and the guide has none there", j.name, section)
			}
		}
	}
}
