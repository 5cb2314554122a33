// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/cli/connectors/install"
	"gregor/internal/config"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/service/connect/server"
)

func connectUninstall(c *workerConnection) *cobra.Command {
	var dirFlag string
	var force bool
	cmd := &cobra.Command{
		Use: "uninstall PLUGIN...", Short: "remove Java plug-ins from this machine", Args: namesConnectors(cobra.MinimumNArgs(1)),
		Long: "Remove Java plug-ins from this machine, and with the last one Kafka's worker. If a worker is running,\n" +
			"a plug-in that one of its connectors uses is refused. Configurations and offsets stay in the cluster.",
		Example: "  gregor connect uninstall debezium-mysql",
		ValidArgsFunction: func(_ *cobra.Command, have []string, prefix string) ([]string, cobra.ShellCompDirective) {
			dir, _ := pluginDir(dirFlag) // After an error there is nothing to complete.
			names, _ := install.Names(dir)
			return command.Candidates(names, have, prefix)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := command.CheckNotEmpty(cmd, "dir"); err != nil {
				return err
			}
			return c.uninstall(cmd.Context(), dirFlag, args, force)
		},
	}
	addDirFlag(cmd, &dirFlag)
	cmd.Flags().BoolVar(&force, "force", false, "do not ask the worker whether connectors use the plug-in")
	return cmd
}

func (c *workerConnection) uninstall(ctx context.Context, dirFlag string, names []string, force bool) error {
	dir, err := pluginDir(dirFlag)
	if err != nil {
		return err
	}
	if !force {
		if err := c.checkUnused(ctx, dir, names); err != nil {
			return err
		}
	}

	for _, name := range names {
		if err := install.Uninstall(dir, name); err != nil {
			return err
		}
		if err := c.PrintResult(map[string]any{"name": name, "uninstalled": true}, "uninstalled %s", name); err != nil {
			return err
		}
	}
	return nil
}

func (c *workerConnection) checkUnused(ctx context.Context, dir string, names []string) error {
	before, _ := plugindir.Read(dir) // A damaged directory runs nothing, and removing a plug-in may repair it.
	after := before
	after.Plugins = slices.DeleteFunc(slices.Clone(before.Plugins), func(p plugindir.Plugin) bool { return slices.Contains(names, p.Name) })
	if len(after.Plugins) == len(before.Plugins) {
		return nil
	}
	return c.checkNoneUses(ctx, before, after)
}

// checkNoneUses refuses a change of the directory that takes a class from a connector of the worker.
func (c *workerConnection) checkNoneUses(ctx context.Context, before, after plugindir.Directory) error {
	// The plug-ins are those of this machine, so the worker that a profile names is not the one to ask.
	c.address = cmp.Or(c.address, os.Getenv("KAFKA_CONNECT_URL"), server.DefaultURL)

	var connectors map[string]struct{ Info connectorDefinition }
	err := c.call(ctx, http.MethodGet, "/connectors?expand=info", nil, &connectors)
	if dial := command.DialError(err); dial != nil {
		fmt.Fprintf(c.Env.Err, "No worker answers (%v), so it is unknown whether a connector uses the plug-in.\n", dial)
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot tell whether a connector uses the plug-in (--force does not ask): %w", err)
	}

	for _, name := range slices.Sorted(maps.Keys(connectors)) {
		if class := lostClass(connectors[name].Info.Config, before, after); class != "" {
			return fmt.Errorf("the connector %q uses %q. Delete or change it first, or add --force", name, class)
		}
		if class := lostProvider(connectors[name].Info.Config, before, after); class != "" {
			return fmt.Errorf("the connector %q has a reference, which may be to the config provider %q. No Java connector runs while "+
				"config.providers lists a missing class. Remove it there first, and add --force", name, class)
		}
	}
	return nil
}

// lostClass returns a class of a Java connector that only the first directory has.
func lostClass(config map[string]string, before, after plugindir.Directory) string {
	if _, _, isJava := before.Find(config["connector.class"]); !isJava {
		return ""
	}

	for _, key := range slices.Sorted(maps.Keys(config)) {
		if key != "connector.class" && !strings.HasSuffix(key, ".converter") && !strings.HasSuffix(key, ".type") {
			continue
		}
		class := strings.TrimSpace(config[key])
		_, _, had := before.Find(class)
		if !had && (strings.EqualFold(class, "avro") || strings.HasSuffix(class, ".AvroConverter")) {
			class = plugindir.AvroConverter // The worker takes it for these names.
			_, _, had = before.Find(class)
		}
		if _, _, has := after.Find(class); had && !has {
			return class
		}
	}
	return ""
}

// lostProvider returns a config provider that only the first directory has, if a Java connector has any reference. Only
// the worker's own file tells which class a reference stands for.
func lostProvider(settings map[string]string, before, after plugindir.Directory) string {
	_, _, isJava := before.Find(settings["connector.class"])
	hasReference := slices.ContainsFunc(slices.Collect(maps.Values(settings)), func(v string) bool { return len(config.References(v)) > 0 })
	if !isJava || !hasReference {
		return ""
	}

	for _, plugin := range before.Plugins {
		for _, class := range plugin.Classes {
			if _, _, stays := after.Find(class.Name); class.Type == plugindir.ProviderType && !stays {
				return class.Name
			}
		}
	}
	return ""
}
