// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"errors"
	"maps"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/internal/cli/command"
	"gregor/internal/config"
)

// commandSynonyms has the words of Kafka's tools, rpk and kubectl for commands, by the path of the command.
// Every command named show also answers to describe.
var commandSynonyms = map[string][]string{
	"gregor topic": {"topics"}, "gregor group": {"groups"}, "gregor config": {"configs"}, "gregor acl": {"acls"},
	"gregor user": {"users"}, "gregor schema": {"schemas"},
	"gregor cluster show": {"info", "metadata"}, "gregor cluster status": {"health"},
	"gregor topic grow": {"add-partitions"}, "gregor config show": {"get"}, "gregor schema get": {"show", "describe"},
	"gregor schema register": {"create"}, "gregor schema list": {"ls"}, "gregor schema delete": {"rm"}, "gregor user add": {"create"},
}

// otherWords has words that users try for a command, by its path. They are only suggested: a script must name a command that moves
// offsets or deletes records exactly.
var otherWords = map[string][]string{
	"gregor group seek": {"reset", "reset-offsets", "rewind"}, "gregor topic trim": {"purge", "truncate", "delete-records"},
}

// flagSynonyms has other names of flags, by the name of the command that they apply to, or "" for all commands.
var flagSynonyms = map[string]map[string]string{
	"":        {"bootstrap-server": "brokers", "bootstrap-servers": "brokers", "broker-list": "brokers", "command-config": "client-config"},
	"consume": {"offset": "from", "to": "until", "partitions": "partition", "max-messages": "number", "num": "number", "tail": "last"},
	"create":  {"replication-factor": "replicas"},
	"trim":    {"offset": "before", "to": "before", "partitions": "partition"},
	"dev":     {"data-dir": "dir"},
	"doctor":  {"data-dir": "data"},
}

// FlagSynonyms returns the other names of a command's flags, each with the name that it stands for.
func FlagSynonyms(c *cobra.Command) map[string]string {
	synonyms := map[string]string{}
	maps.Copy(synonyms, flagSynonyms[""])
	maps.Copy(synonyms, flagSynonyms[c.Name()])
	return synonyms
}

func addSynonyms(c *cobra.Command) {
	c.Aliases = append(c.Aliases, commandSynonyms[c.CommandPath()]...)
	c.SuggestFor = append(c.SuggestFor, otherWords[c.CommandPath()]...)
	if c.Name() == "show" {
		c.Aliases = append(c.Aliases, "describe")
	}
	synonyms := FlagSynonyms(c)
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(synonyms[name], name))
	})
	for _, sub := range c.Commands() {
		addSynonyms(sub)
	}
}

// explainFlagError says what to type in place of a flag that does not exist.
func explainFlagError(c *cobra.Command, err error) error {
	// The flags belong to a subcommand that does not exist, which is the better thing to say.
	if words := c.Flags().Args(); c.HasSubCommands() && c.HasParent() && len(words) > 0 {
		return command.UnknownCommand(c, words[0])
	}

	hint := ""
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var names []string
		c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		name := unknown.GetSpecifiedName()
		isArgument := name == "t" || name == "topic" || name == "group"
		if isArgument && strings.Contains(c.Use, " ") {
			hint = "; expected " + c.UseLine()
		} else if near := config.Nearest(name, names); near != "" && len(name) > 1 {
			hint = "; did you mean --" + near + "?"
		}
	}
	return command.Usagef("%w%s (see %s --help)", err, hint, c.CommandPath())
}
