// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// minSharingCommands is how many commands must have a flag before it is printed once. Below that, a link saves the reader nothing.
const minSharingCommands = 10

const flagTableHeader = "\n| Flag | Meaning |\n|---|---|\n"

func (o option) row() string {
	return fmt.Sprintf("| `%s` | %s |\n", strings.Join(o.names, "`, `"), markdownText(o.usage))
}

func (o option) longName() string {
	name, _, _ := strings.Cut(o.names[len(o.names)-1], " ")
	return name
}

// sharedFlags is the table of the flags that many commands below one command have, with the same meaning.
type sharedFlags struct {
	below *cobra.Command
	rows  []string
}

func findSharedFlags(root *cobra.Command) (tables []sharedFlags) {
	var rows []string
	owners := map[string][]*cobra.Command{}
	for _, c := range withDescendants(root)[1:] {
		for _, o := range options(c, c.LocalFlags()) {
			if owners[o.row()] == nil {
				rows = append(rows, o.row())
			}
			owners[o.row()] = append(owners[o.row()], c)
		}
	}

	for _, c := range withDescendants(root) {
		table := sharedFlags{below: c}
		for _, row := range rows {
			if len(owners[row]) >= minSharingCommands && commonAncestor(owners[row]) == c {
				table.rows = append(table.rows, row)
			}
		}
		if len(table.rows) > 0 {
			tables = append(tables, table)
		}
	}
	return tables
}

func commonAncestor(commands []*cobra.Command) *cobra.Command {
	ancestor := commands[0]
	for _, c := range commands {
		for !strings.HasPrefix(c.CommandPath()+" ", ancestor.CommandPath()+" ") {
			ancestor = ancestor.Parent()
		}
	}
	return ancestor
}

func (s sharedFlags) title() string {
	if s.below.HasParent() {
		return "Shared flags of " + s.below.CommandPath()
	}
	return "Shared flags"
}

func (s sharedFlags) section() string {
	return "\n## " + s.title() + "\n\nEach command names those that it takes.\n" + flagTableHeader + strings.Join(s.rows, "")
}

// minRepeatedRows is how many rows of an earlier command's table a command must repeat before it links to that table instead.
const minRepeatedRows = 3

// flagTables are the tables that the page has so far.
type flagTables struct {
	shared     []sharedFlags
	ofCommands []commandFlags
}

// commandFlags is the table in the section of one command.
type commandFlags struct {
	command *cobra.Command
	rows    []string
}

// flagsText has a table of a command's own flags, and the names of those that an earlier table describes.
func (t *flagTables) flagsText(c *cobra.Command) string {
	flags := options(c, c.LocalFlags())
	var links string
	for _, table := range t.shared {
		names, others := splitByRows(flags, table.rows)
		if len(names) > 0 {
			anchor := strings.ReplaceAll(strings.ToLower(table.title()), " ", "-")
			links += fmt.Sprintf("\n[%s](#%s): `%s`.\n", table.title(), anchor, strings.Join(names, "`, `"))
		}
		flags = others
	}

	for _, table := range t.ofCommands {
		names, others := splitByRows(flags, table.rows)
		if len(names) >= minRepeatedRows {
			link := fmt.Sprintf("[%s](#%s)", table.command.CommandPath(), pageName(table.command))
			links = fmt.Sprintf("\nFlags as in %s: `%s`.\n", link, strings.Join(names, "`, `")) + links
			flags = others
		}
	}
	if len(flags) == 0 {
		return links
	}

	own := commandFlags{command: c}
	for _, o := range flags {
		own.rows = append(own.rows, o.row())
	}
	t.ofCommands = append(t.ofCommands, own)
	return flagTableHeader + strings.Join(own.rows, "") + links
}

// splitByRows returns the names of the flags that have one of the rows, and the other flags.
func splitByRows(flags []option, rows []string) (names []string, others []option) {
	for _, o := range flags {
		if slices.Contains(rows, o.row()) {
			names = append(names, o.longName())
		} else {
			others = append(others, o)
		}
	}
	return names, others
}
