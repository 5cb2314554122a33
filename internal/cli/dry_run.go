// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
)

// Some commands act only with --execute, and others act unless they get --dry-run. A command declares
// only the flag that departs from its default, and this file adds the other one. So a user can always
// say what is meant without knowing the default:
//
//	given              declares --execute   declares --dry-run
//	nothing            shows                acts
//	--execute          acts                 acts
//	--dry-run          shows                shows
//	--execute=false    shows                shows
//	--dry-run=false    shows                acts
//	both flags         error                error

// pairDryRunFlags completes the two flags of a command and of all commands below it.
func pairDryRunFlags(c *cobra.Command) {
	for _, sub := range c.Commands() {
		pairDryRunFlags(sub)
	}

	f := c.Flags()
	switch {
	case f.Lookup("execute") != nil:
		f.Bool("dry-run", false, "change nothing, which is the default")
	case f.Lookup("dry-run") != nil:
		f.Bool("execute", false, "make the changes, which is the default")
	default:
		return
	}

	ownCheck := c.PreRunE
	c.PreRunE = func(c *cobra.Command, args []string) error {
		if err := settleDryRun(c, args); err != nil || ownCheck == nil {
			return err
		}
		return ownCheck(c, args)
	}
}

// settleDryRun turns --execute=false into --dry-run, and refuses a command line that could mean either.
func settleDryRun(c *cobra.Command, args []string) error {
	f := c.Flags()
	switch {
	case !f.Changed("execute"):
		return nil
	case f.Changed("dry-run"):
		return command.Usagef("--execute and --dry-run cannot be used together")
	case f.Lookup("execute").Value.String() == "false":
		return f.Set("dry-run", "true")
	case len(args) > 1 && slices.ContainsFunc(args, meansNo) && c.ValidateArgs(args[1:]) == nil:
		// The command takes a list, so in "orders --execute false" the word would count as one more name to delete.
		return command.Usagef("--execute takes no separate value; to change nothing, use --dry-run. If all arguments are names, omit --execute")
	}
	return nil
}

func meansNo(word string) bool {
	return slices.Contains([]string{"false", "no", "off", "0"}, strings.ToLower(word))
}
