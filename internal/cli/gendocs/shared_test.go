// SPDX-License-Identifier: Apache-2.0

package main

import (
	"regexp"
	"strings"
	"testing"

	"gregor/connect/builtin"
	"gregor/internal/service/connect/server"
)

var (
	headingLine = regexp.MustCompile(`(?m)^#+ `)
	localLink   = regexp.MustCompile(`\[([^]]+)\]\(#`)
)

// sectionWithLinked returns the section under a heading, and those of the same page whose titles it links to.
func sectionWithLinked(page, title string) string {
	sections := map[string]string{}
	for _, section := range headingLine.Split(page, -1) {
		heading, _, _ := strings.Cut(section, "\n")
		sections[heading] += section
	}

	parts := []string{sections[title]}
	for _, link := range localLink.FindAllStringSubmatch(sections[title], -1) {
		parts = append(parts, sections[link[1]])
	}
	return strings.Join(parts, "")
}

func TestEveryFlagIsFoundFromItsCommand(t *testing.T) {
	root := rootCommand()
	page := commandReference(root)
	for _, c := range withDescendants(root)[1:] {
		text := sectionWithLinked(page, c.CommandPath())
		for _, o := range options(c, c.LocalFlags()) {
			if !strings.Contains(text, o.row()) {
				t.Errorf("%s: neither its section nor a linked one has %s", c.CommandPath(), o.row())
			}
			if n := strings.Count(page, o.row()); n >= minSharingCommands {
				t.Errorf("the page has this row %d times, want it once: %s", n, o.row())
			}
		}
	}

	for _, table := range findSharedFlags(root) {
		seen := map[string]bool{}
		for _, row := range table.rows {
			names := strings.Split(row, " | ")[0]
			if seen[names] {
				t.Errorf("%s has two rows for %s, want one", table.title(), names)
			}
			seen[names] = true
		}
	}
}

func TestEverySettingIsFoundFromItsConnector(t *testing.T) {
	page := server.ReferencePages(builtin.Plugins())["connector-configs.md"]
	for _, plugin := range builtin.Plugins() {
		text := sectionWithLinked(page, plugin.Name)
		for _, s := range plugin.Settings {
			if n := strings.Count(text, "\n| `"+s.Name+"` |"); n == 0 && !s.Ignored {
				t.Errorf("%s: neither its section nor a linked one has %s", plugin.Name, s.Name)
			}
		}
	}
	if n := strings.Count(page, "\n| `input.path` |"); n != 1 {
		t.Errorf("input.path, which four connectors share, has %d rows, want 1", n)
	}
}
