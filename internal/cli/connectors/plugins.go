// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
)

// plugin and pluginSetting have the fields of the REST API.
type plugin struct {
	Class   string `json:"class"`
	Type    string `json:"type"`
	Version string `json:"version"`
}

type pluginSetting struct {
	Name          string  `json:"name"`
	Type          string  `json:"type"`
	Required      bool    `json:"required"`
	Default       *string `json:"default_value"`
	Documentation string  `json:"documentation"`
}

func connectPlugins(c *workerConnection) *cobra.Command {
	var all, installed, available bool
	var dir string
	cmd := &cobra.Command{
		Use: "plugins [CLASS]", Short: "list a worker's plug-ins, or the settings of one",
		Args: namesConnectors(cobra.MaximumNArgs(1)), ValidArgsFunction: c.completePlugins,
		Example: "  gregor connect plugins\n  gregor connect plugins FileStreamSource\n  gregor connect plugins --available",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 1 && (installed || available || dir != ""):
				return command.Usagef("the settings of a class come from a worker, so --installed, --available and --dir do not apply")
			case len(args) == 1:
				return c.printPluginSettings(cmd.Context(), args[0])
			case available:
				return c.printAvailable()
			case installed || dir != "":
				return c.printInstalled(dir)
			}

			plugins, err := c.plugins(cmd.Context(), all)
			if err != nil {
				return err
			}
			var rows [][]any
			for _, p := range plugins {
				rows = append(rows, []any{
					command.EscapeControls(p.Class), command.EscapeControls(p.Type), command.EscapeControls(p.Version),
				})
			}
			return c.PrintTable(plugins, []string{"class", "type", "version"}, rows)
		},
	}
	cmd.Flags().BoolVarP(&all, "all", "a", false, "include converters, transformations and predicates")
	cmd.Flags().BoolVar(&installed, "installed", false, "list the Java plug-ins on this machine, and check their files")
	cmd.Flags().BoolVar(&available, "available", false, "list the short names that gregor connect install knows")
	addDirFlag(cmd, &dir)
	cmd.MarkFlagsMutuallyExclusive("installed", "available")
	return cmd
}

func (c *workerConnection) plugins(ctx context.Context, all bool) (plugins []plugin, err error) {
	err = c.call(ctx, http.MethodGet, fmt.Sprintf("/connector-plugins?connectorsOnly=%t", !all), nil, &plugins)
	return plugins, err
}

func (c *workerConnection) pluginSettings(ctx context.Context, class string) (settings []pluginSetting, err error) {
	err = c.call(ctx, http.MethodGet, "/connector-plugins/"+url.PathEscape(class)+"/config", nil, &settings)
	return settings, err
}

func (c *workerConnection) printPluginSettings(ctx context.Context, class string) error {
	settings, err := c.pluginSettings(ctx, class)
	if err != nil {
		return err
	}
	var rows [][]any
	for _, s := range settings {
		byDefault := command.Deref(s.Default)
		if s.Required {
			byDefault = "(required)"
		}
		description := strings.Join(strings.Fields(s.Documentation), " ")
		rows = append(rows, []any{
			command.EscapeControls(s.Name), command.EscapeControls(byDefault), command.WithoutControlCodes(description),
		})
	}
	return c.PrintTable(settings, []string{"name", "default", "description"}, rows)
}

func (c *workerConnection) completePlugins(cmd *cobra.Command, have []string, prefix string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), command.CompletionTimeout)
	defer cancel()
	plugins, _ := c.plugins(ctx, true) // After an error there is nothing to complete.
	var classes []string
	for _, p := range plugins {
		classes = append(classes, p.Class)
	}
	return command.Candidates(classes, have, prefix)
}
