// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/config/backslash"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/task"
	"gregor/internal/service/httpd"
)

func connectShow(c *workerConnection) *cobra.Command {
	return &cobra.Command{
		Use: "show CONNECTOR", Short: "show a connector's configuration",
		Args: namesConnectors(cobra.ExactArgs(1)), ValidArgsFunction: c.completeConnectors,
		Example: "  gregor connect show orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			var settings map[string]string
			if err := c.call(cmd.Context(), http.MethodGet, connectorPath(args[0])+"/config", nil, &settings); err != nil {
				return err
			}
			var rows [][]any
			for _, name := range slices.Sorted(maps.Keys(settings)) {
				rows = append(rows, []any{command.EscapeControls(name), command.EscapeControls(settings[name])})
			}
			return c.PrintTable(settings, []string{"name", "value"}, rows)
		},
	}
}

// connectorDefinition is the body of POST /connectors.
type connectorDefinition struct {
	Name         string            `json:"name"`
	Config       map[string]string `json:"config"`
	InitialState string            `json:"initial_state,omitempty"`
}

const connectorArguments = "FILE is a connector's configuration, in JSON or as properties. It is named after the file unless\n" +
	"it has a name. Settings on the command line win over the file. If they include connector.class,\n" +
	"a name can stand in place of the file."

// readConnectorDefinition reads the arguments FILE|CONNECTOR [NAME=VALUE...].
func readConnectorDefinition(e *command.Env, args []string) (connectorDefinition, error) {
	settings, err := command.ParsePairs(args[1:])
	if err != nil {
		return connectorDefinition{}, err
	}
	d := connectorDefinition{Name: args[0], Config: map[string]string{}}
	if !namesNoFile(args[0]) || settings["connector.class"] == nil {
		if d.Config, d.InitialState, err = task.ReadConnectorFile(args[0]); err != nil {
			return d, err
		}
		printWarnings(e, backslash.Warnings(args[0]))
		d.Name = strings.TrimSuffix(filepath.Base(args[0]), filepath.Ext(args[0]))
	}
	for name, value := range settings {
		d.Config[name] = *value
	}
	if name := strings.TrimSpace(d.Config["name"]); name != "" {
		d.Name = name
	}
	d.Config["name"] = d.Name
	return d, nil
}

// namesNoFile tells the name of a connector from a file, also from one whose path is mistyped.
func namesNoFile(arg string) bool {
	if strings.ContainsAny(arg, `/\`) || slices.Contains([]string{".json", ".properties"}, filepath.Ext(arg)) {
		return false
	}
	info, err := os.Stat(arg)
	return errors.Is(err, fs.ErrNotExist) || (err == nil && info.IsDir())
}

func connectCreate(c *workerConnection) *cobra.Command {
	return &cobra.Command{
		Use: "create FILE|CONNECTOR [NAME=VALUE...]", Short: "create a connector", Args: namesConnectors(cobra.MinimumNArgs(1)),
		Long: "Create a connector. It is an error if one with that name exists.\n\n" + connectorArguments,
		Example: "  gregor connect create orders.json\n" +
			"  gregor connect create lines connector.class=FileStreamSource file=/tmp/in.txt topic=lines",
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := readConnectorDefinition(c.Env, args)
			if err != nil {
				return err
			}
			return c.create(cmd.Context(), d)
		},
	}
}

func (c *workerConnection) create(ctx context.Context, d connectorDefinition) error {
	if err := c.call(ctx, http.MethodPost, "/connectors", d, nil); err != nil {
		return err
	}
	return c.printSaved(ctx, d.Name, "created")
}

func connectApply(c *workerConnection) *cobra.Command {
	return &cobra.Command{
		Use: "apply FILE|CONNECTOR [NAME=VALUE...]", Aliases: []string{"update"}, Args: namesConnectors(cobra.MinimumNArgs(1)),
		Short:   "replace a connector's whole configuration, or create the connector",
		Long:    "Replace the whole configuration of a connector, or create it if it does not exist.\n\n" + connectorArguments,
		Example: "  gregor connect apply orders.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := readConnectorDefinition(c.Env, args)
			if err != nil {
				return err
			}
			var existing []string
			if err := c.call(cmd.Context(), http.MethodGet, "/connectors", nil, &existing); err != nil {
				return err
			}
			if !slices.Contains(existing, d.Name) {
				return c.create(cmd.Context(), d) // PUT would ignore the initial state.
			}
			if err := c.call(cmd.Context(), http.MethodPut, connectorPath(d.Name)+"/config", d.Config, nil); err != nil {
				return err
			}
			return c.printSaved(cmd.Context(), d.Name, "changed")
		},
	}
}

func connectSet(c *workerConnection) *cobra.Command {
	var unset []string
	cmd := &cobra.Command{
		Use: "set CONNECTOR NAME=VALUE...", Short: "change some settings of a connector", Args: namesConnectors(cobra.MinimumNArgs(1)),
		Example: "  gregor connect set orders tasks.max=4\n  gregor connect set orders --unset transforms",
		ValidArgsFunction: func(cmd *cobra.Command, have []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(have) == 0 {
				return c.completeConnectors(cmd, have, prefix)
			}
			return c.completeConnectorSettings(cmd, have[0], prefix)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			changes, err := command.ParsePairs(args[1:])
			if err != nil {
				return err
			}
			for _, name := range unset {
				if changes[name] != nil {
					return command.Usagef("%s is both set and unset", name)
				}
				changes[name] = nil
			}
			if len(changes) == 0 {
				return command.Usagef("nothing to set: expected NAME=VALUE or --unset NAME")
			}
			if err := c.call(cmd.Context(), http.MethodPatch, connectorPath(args[0])+"/config", changes, nil); err != nil {
				return err
			}
			return c.printSaved(cmd.Context(), args[0], "changed")
		},
	}
	cmd.Flags().StringArrayVar(&unset, "unset", nil, "setting to remove; may be repeated")
	return cmd
}

// completeConnectorSettings completes NAME= with the settings that a connector has, and those that its plug-in knows.
func (c *workerConnection) completeConnectorSettings(cmd *cobra.Command, connector, prefix string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), command.CompletionTimeout)
	defer cancel()
	var settings map[string]string
	if err := c.call(ctx, http.MethodGet, connectorPath(connector)+"/config", nil, &settings); err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	known, _ := c.pluginSettings(ctx, settings["connector.class"]) // After an error the connector's own remain.
	var assignments []string
	for name := range settings {
		assignments = append(assignments, name+"=")
	}
	for _, s := range known {
		assignments = append(assignments, s.Name+"=")
	}
	slices.Sort(assignments)
	assignments, directive := command.Candidates(slices.Compact(assignments), nil, prefix)
	return assignments, directive | cobra.ShellCompDirectiveNoSpace
}

// printSaved adds the worker's warnings about the configuration. The command has succeeded, whatever becomes of them.
func (c *workerConnection) printSaved(ctx context.Context, connector, change string) error {
	var response rest.Warnings
	err := c.withWorker(func(address string, web *http.Client) error {
		err := rest.Call{Method: http.MethodGet, URL: address + rest.WarningsPath(connector)}.Do(ctx, web, &response)
		if refused, ok := errors.AsType[*httpd.Error](err); ok && refused.Status == http.StatusNotFound {
			return nil // Kafka's workers lack the route.
		}
		return err
	})
	if err != nil {
		response.Warnings = []string{"the configuration is saved, but was not checked for misspelt settings: " + err.Error()}
	}

	printWarnings(c.Env, response.Warnings)
	return c.printChange(connector, change)
}

func (c *workerConnection) printChange(connector, change string) error {
	return c.PrintResult(map[string]string{"connector": connector, "change": change}, "%s %s", change, command.EscapeControls(connector))
}
