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

// flagsText has a table of a command's own flags, and the names of the shared ones.
func flagsText(flags []option, shared []sharedFlags) string {
	var links strings.Builder
	for _, table := range shared {
		var names []string
		var others []option
		for _, o := range flags {
			if slices.Contains(table.rows, o.row()) {
				names = append(names, o.longName())
			} else {
				others = append(others, o)
			}
		}
		if len(names) > 0 {
			anchor := strings.ReplaceAll(strings.ToLower(table.title()), " ", "-")
			fmt.Fprintf(&links, "\n[%s](#%s): `%s`.\n", table.title(), anchor, strings.Join(names, "`, `"))
		}
		flags = others
	}

	var own strings.Builder
	if len(flags) > 0 {
		own.WriteString(flagTableHeader)
	}
	for _, o := range flags {
		own.WriteString(o.row())
	}
	return own.String() + links.String()
}
