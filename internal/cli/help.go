// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

const firstSteps = "  gregor server                      # starts a broker on localhost:9092, with a web console\n" +
	"  echo hello | gregor produce demo   # in another terminal\n" +
	"  gregor consume demo\n" +
	"  gregor doctor                      # if something does not work"

// addOverview replaces the help of the root, in which Kafka's tools would push gregor's own commands off the screen.
func addOverview(root *cobra.Command) {
	root.Example = firstSteps
	ofSubcommand := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		out := c.OutOrStdout()
		if c == root {
			fmt.Fprint(out, overview(root))
			return
		}

		var help strings.Builder
		c.SetOut(&help)
		ofSubcommand(c, args)
		c.SetOut(out)
		fmt.Fprint(out, strings.ReplaceAll(help.String(), switchValues, strings.Repeat(" ", len(switchValues))))
	})
}

// switchValues is what pflag prints after the name of every flag that needs no value. It only makes the names hard to read.
const switchValues = "[=true|false]"

func overview(root *cobra.Command) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s\n\nUsage:\n  gregor COMMAND [flags]\n\nBegin here:\n%s\n", root.Short, firstSteps)
	for _, group := range root.Groups() {
		fmt.Fprintf(&text, "\n%s:\n", group.Title)
		var tools []string
		for _, c := range root.Commands() {
			switch {
			case c.GroupID != group.ID || c.Hidden:
			case group.ID == ToolsGroup:
				tools = append(tools, c.Name())
			default:
				fmt.Fprintf(&text, "  %-14s %s\n", c.Name(), c.Short)
			}
		}
		text.WriteString(wrapWords(tools))
	}
	text.WriteString("\ngregor COMMAND --help shows the flags of a command, with examples.\n")
	return text.String()
}

// wrapWords returns indented lines of at most 100 columns.
func wrapWords(words []string) (text string) {
	for len(words) > 0 {
		line := "  " + words[0]
		for words = words[1:]; len(words) > 0 && len(line)+2+len(words[0]) <= 100; words = words[1:] {
			line += "  " + words[0]
		}
		text += line + "\n"
	}
	return text
}
