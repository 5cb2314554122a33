// SPDX-License-Identifier: Apache-2.0

package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"gregor/connect/builtin"
	"gregor/internal/service/connect/server"
)

var (
	headingLine = regexp.MustCompile(`(?m)^#+ `)
	localLink   = regexp.MustCompile(`\]\(#([^)]+)\)`)
)

func anchorOf(title string) string {
	return strings.NewReplacer(",", "", " ", "-").Replace(strings.ToLower(title))
}

// sectionWithLinked returns the section under a heading, and those of the same page that it links to.
func sectionWithLinked(page, title string) string {
	sections := map[string]string{}
	for _, section := range headingLine.Split(page, -1) {
		heading, _, _ := strings.Cut(section, "\n")
		sections[anchorOf(heading)] += section
	}

	parts := []string{sections[anchorOf(title)]}
	for _, link := range localLink.FindAllStringSubmatch(parts[0], -1) {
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

// The page lists an inherited flag only at the command that declares it, so the note there must be true for each listed flag.
func TestInheritedFlagsAreAnnounced(t *testing.T) {
	root := rootCommand()
	page := commandReference(root)
	for _, c := range withDescendants(root)[1:] {
		_, section, _ := strings.Cut(page, "# "+c.CommandPath()+"\n")
		announced := strings.Contains(headingLine.Split(section, 2)[0], inheritedFlagsNote)
		for _, sub := range withDescendants(c)[1:] {
			c.LocalFlags().VisitAll(func(f *pflag.Flag) {
				inherited := c.PersistentFlags().Lookup(f.Name) != nil
				if inherited != announced && !f.Hidden {
					t.Errorf("%s inherits --%s from %s: %t, but the page says %t", sub.CommandPath(), f.Name, c.CommandPath(), inherited, announced)
				}
			})
		}
	}
}

func TestEverySettingIsFoundFromItsConnector(t *testing.T) {
	page := server.ReferencePages(builtin.Plugins())["connector-configs.md"]
	for _, plugin := range builtin.Plugins() {
		text := sectionWithLinked(page, plugin.Name)
		for _, s := range plugin.Settings {
			hasRow := strings.Contains(text, "\n| `"+s.Name+"` |")
			isListedAsIgnored := s.Ignored && strings.Contains(text, "`"+s.Name+"`")
			if !hasRow && !isListedAsIgnored {
				t.Errorf("%s: neither its section nor a linked one has %s", plugin.Name, s.Name)
			}
		}
	}
	if n := strings.Count(page, "\n| `input.path` |"); n != 1 {
		t.Errorf("input.path, which four connectors share, has %d rows, want 1", n)
	}
}
