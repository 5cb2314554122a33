// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/internal/cli/command"
	"gregor/internal/testing/assert"
)

// ownCommands returns the commands without subcommands, apart from Kafka's tools.
func ownCommands(c *cobra.Command) (all []*cobra.Command) {
	if !c.HasSubCommands() && c.GroupID != ToolsGroup {
		return []*cobra.Command{c}
	}
	for _, sub := range c.Commands() {
		all = append(all, ownCommands(sub)...)
	}
	return all
}

func shortPath(c *cobra.Command) string { return strings.TrimPrefix(c.CommandPath(), "gregor ") }

func TestEveryCommandThatDeletesHasADryRun(t *testing.T) {
	t.Parallel()
	deletes := regexp.MustCompile(`\b(delete|discard|trim|reset|purge|truncate|undo|loss)\b`)
	// These commands delete no records, offsets, groups, schemas or connectors.
	exempt := []string{"link delete", "profile delete", "role delete", "user delete"}
	for _, c := range ownCommands(Root(&Env{})) {
		hasExecute, hasDryRun := c.Flag("execute") != nil, c.Flag("dry-run") != nil
		needsBoth := deletes.MatchString(c.Name()+" "+c.Short) && !slices.Contains(exempt, shortPath(c))
		if hasExecute != hasDryRun || (needsBoth && !hasDryRun) {
			t.Errorf("%s: has --execute: %t, has --dry-run: %t; want both", c.CommandPath(), hasExecute, hasDryRun)
		}
	}
}

// Scripts rely on the default of each command, so none may leave this list, and no released one may join it.
var actOnlyWithExecute = []string{
	"cluster balance", "cluster kept discard", "connect replay", "connect reset-offsets", "group redrive", "group seek",
	"streams reset", "topic accept-loss", "topic trim",
}

func TestExecuteAndDryRunMeanTheSameEverywhere(t *testing.T) {
	t.Parallel()
	declared := &cobra.Command{Use: "gregor"}
	for _, group := range commandGroups(&Env{}) {
		declared.AddCommand(group.commands...)
	}
	for _, c := range ownCommands(declared) {
		path, needsExecute := shortPath(c), c.Flag("execute") != nil
		assert.Equal(t, path+" acts only with --execute", needsExecute, slices.Contains(actOnlyWithExecute, path))
		if !needsExecute && c.Flag("dry-run") == nil {
			continue
		}

		byDefault := map[bool]string{true: "shows", false: "acts"}[needsExecute]
		for flags, want := range map[string]string{
			"": byDefault, "--dry-run=false": byDefault, "--execute": "acts", "--dry-run": "shows", "--execute=false": "shows",
			"--execute --dry-run": "refuses", "--dry-run=false --execute=false": "refuses", "name --execute false": "refuses",
		} {
			assert.Equal(t, path+" "+flags, effectOfFlags(t, path, flags), want)
		}
	}
}

// effectOfFlags runs a command with its work replaced by a look at the flag that the command has declared.
func effectOfFlags(t *testing.T, path, flags string) (effect string) {
	root := Root(&Env{Out: io.Discard, Err: io.Discard})
	c, _, err := root.Find(strings.Fields(path))
	assert.NoError(t, err)
	c.Args = cobra.ArbitraryArgs
	c.Flags().VisitAll(func(f *pflag.Flag) { delete(f.Annotations, cobra.BashCompOneRequiredFlag) })

	isOn := func(name string) bool { return c.Flag(name) != nil && c.Flag(name).Value.String() == "true" }
	c.RunE = func(*cobra.Command, []string) error {
		acts := !isOn("dry-run")
		if slices.Contains(actOnlyWithExecute, path) {
			acts = isOn("execute")
		}
		effect = map[bool]string{true: "acts", false: "shows"}[acts]
		if isOn("yes") || isOn("force") {
			effect += " with --yes or --force"
		}
		return nil
	}

	required := map[string]string{"restore": "--all", "tier adopt": "orders"}[path]
	root.SetArgs(strings.Fields(path + " " + required + " " + flags))
	err = root.ExecuteContext(t.Context())
	if command.IsUsage(err) && effect == "" {
		return "refuses"
	}
	assert.NoError(t, err)
	return effect
}

func TestDryRunsKeepTopicsGroupsAndOffsets(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.expect("group seek billing -t jobs --to start --execute", "0:")
	for _, flag := range []string{" --dry-run", " --execute=false"} {
		r.expect("topic delete jobs"+flag, "0: would delete jobs")
		r.expect("group delete-offsets billing -t jobs"+flag, "0: would delete the offsets of billing for jobs$")
		r.expect("group delete-offsets billing -t typo"+flag, "1: .* no offsets for typo")
		r.expect("group delete billing typo --force"+flag, "1: would delete billing gregor: there is no group typo")
	}
	for _, word := range []string{"False", "no", "0"} {
		r.expect("group delete billing --execute "+word, "2: .* no separate value")
	}
	r.expect("cluster adopt-logs x 0 --execute", "2: .* no node id") // This command takes no list, so it gets both arguments.
	r.expect("apply -f cluster.yaml --check --execute", "2: .* cannot be used together")
	r.expect("group show billing", "0: .* jobs 0 0 0 ")
	r.expect("group delete billing --execute", "0: deleted billing$")
}
