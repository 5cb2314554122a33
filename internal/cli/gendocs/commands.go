// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/internal/cli"
)

func rootCommand() *cobra.Command {
	root := cli.Root(&cli.Env{Out: io.Discard, Err: io.Discard})
	root.InitDefaultCompletionCmd()
	return root
}

// subcommands returns those that are documented. Kafka's tools have a page and a --help of their own.
func subcommands(c *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(c.Commands()), func(sub *cobra.Command) bool {
		return sub.Hidden || sub.GroupID == cli.ToolsGroup || c.Name() == "completion"
	})
}

// withDescendants returns a command and all that are documented below it.
func withDescendants(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range subcommands(c) {
		all = append(all, withDescendants(sub)...)
	}
	return all
}

// option is a flag as the documents show it.
type option struct {
	names []string // with their dashes; the last one is followed by the type of the value
	usage string
}

func options(c *cobra.Command, flags *pflag.FlagSet) (list []option) {
	synonyms := cli.FlagSynonyms(c)
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		valueType, usage := pflag.UnquoteUsage(f)
		o := option{usage: usage}
		if f.Shorthand != "" {
			o.names = append(o.names, "-"+f.Shorthand)
		}
		o.names = append(o.names, strings.TrimSpace("--"+f.Name+" "+valueType))
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			o.usage += " (default " + f.DefValue + ")"
		}
		for _, other := range slices.Sorted(maps.Keys(synonyms)) {
			if synonyms[other] == f.Name {
				o.usage += "; also --" + other
			}
		}
		list = append(list, o)
	})
	return list
}

// description returns the long text of a command, or else its summary as a sentence.
func description(c *cobra.Command) string {
	if c.Name() == "completion" {
		return "Print the completion script for bash, zsh, fish or powershell."
	}
	return cmp.Or(strings.TrimSpace(c.Long), strings.ToUpper(c.Short[:1])+c.Short[1:]+".")
}

func pageName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// commandReference returns docs/reference/commands.md.
func commandReference(root *cobra.Command) string {
	var page strings.Builder
	page.WriteString("# The gregor commands\n\n" +
		"<!-- Printed from the commands in internal/cli by `go generate ./internal/cli`. Do not edit. -->\n\n" +
		"`gregor COMMAND --help` prints the same. [Kafka's own tools](tools.md) have a page of their own.\n\n" +
		"**A subcommand also takes the flags of the commands above it**, if their sections say so. For example, `--brokers` of\n" +
		"`gregor topic create` is listed under [`gregor topic`](#gregor-topic).\n")
	for _, group := range root.Groups() {
		if group.ID == cli.ToolsGroup {
			continue
		}
		fmt.Fprintf(&page, "\n| %s | Purpose |\n|---|---|\n", group.Title)
		for _, c := range subcommands(root) {
			if c.GroupID == group.ID {
				fmt.Fprintf(&page, "| [`%s`](#%s) | %s |\n", c.Name(), pageName(c), markdownText(c.Short))
			}
		}
	}

	shared := findSharedFlags(root)
	for _, table := range shared {
		page.WriteString(table.section())
	}
	tables := flagTables{shared: shared}
	for _, c := range withDescendants(root)[1:] {
		writeSection(&page, c, &tables)
	}
	return page.String()
}

const inheritedFlagsNote = "All its subcommands take these flags too."

func writeSection(page *strings.Builder, c *cobra.Command, tables *flagTables) {
	level := strings.Repeat("#", strings.Count(c.CommandPath(), " ")+1)
	fmt.Fprintf(page, "\n%s %s\n", level, c.CommandPath())
	// Without arguments, the usage would only repeat the heading.
	if strings.TrimSuffix(c.UseLine(), " [flags]") != c.CommandPath() {
		fmt.Fprintf(page, "\n```\n%s\n```\n", c.UseLine())
	}
	fmt.Fprintf(page, "\n%s\n", markdownText(description(c)))
	if len(c.Aliases) > 0 {
		fmt.Fprintf(page, "\nOther names: `%s`.\n", strings.Join(c.Aliases, "`, `"))
	}
	page.WriteString(tables.flagsText(c))
	if c.HasPersistentFlags() && len(subcommands(c)) > 0 {
		fmt.Fprintf(page, "\n%s\n", inheritedFlagsNote)
	}
	if c.Example != "" {
		fmt.Fprintf(page, "\n```sh\n%s\n```\n", unindent(c.Example))
	}
}

func unindent(example string) string { return strings.ReplaceAll("\n"+example, "\n  ", "\n")[1:] }

// markdownText escapes what Markdown would take for markup. Backquotes keep their meaning.
var markdownText = strings.NewReplacer(`\`, `\\`, "|", `\|`, "*", `\*`, "<", `\<`, "[", `\[`, "$", `\$`).Replace
