// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/cli/connectors/install"
	"gregor/internal/service/connect/plugindir"
)

// javaPlugin is a Java plug-in as the commands print it for programs.
type javaPlugin struct {
	Name    string            `json:"name"`
	State   string            `json:"state"` // is installed, damaged or available
	Version string            `json:"version"`
	License string            `json:"license"`
	Source  string            `json:"source"`
	Path    string            `json:"path,omitempty"`
	Sum     string            `json:"sum,omitempty"`
	Classes []plugindir.Class `json:"classes"`
}

func installedPlugin(p plugindir.Plugin) javaPlugin {
	return javaPlugin{
		Name: p.Name, State: "installed", Version: p.Version, License: p.License,
		Source: p.Source, Path: p.Path, Sum: p.Sum, Classes: p.Classes,
	}
}

// mainClasses returns the connectors, or all classes if there is none.
func mainClasses(classes []plugindir.Class) []plugindir.Class {
	connectors := slices.DeleteFunc(slices.Clone(classes), func(c plugindir.Class) bool { return !c.IsConnector() })
	if len(connectors) == 0 {
		return classes
	}
	return connectors
}

// printInstalled needs neither a worker nor Java. It fails after the table if a file differs from its manifest.
func (c *workerConnection) printInstalled(dirFlag string) error {
	dir, err := pluginDir(dirFlag)
	if err != nil {
		return err
	}
	directory, err := plugindir.Read(dir)
	if err != nil {
		return err
	}

	damage := directory.Verify()
	plugins := []javaPlugin{}
	for _, plugin := range directory.Plugins {
		entry := installedPlugin(plugin)
		if damage != nil && plugin.Verify() != nil {
			entry.State = "damaged"
		}
		plugins = append(plugins, entry)
	}

	if len(plugins) == 0 {
		fmt.Fprintf(c.Env.Err, "%s has no plug-ins (see gregor connect plugins --available)\n", dir)
	} else {
		fmt.Fprintf(c.Env.Err, "%s, with Kafka's worker %s\n", dir, command.EscapeControls(directory.Worker.Version))
	}
	if err := c.printJavaPlugins(plugins); err != nil {
		return err
	}
	return damage
}

func (c *workerConnection) printAvailable() error {
	var plugins []javaPlugin
	var rows [][]any
	for _, short := range plugindir.ShortNames() {
		list, err := install.ReadList(install.Embedded(), short.Name)
		if err != nil {
			return err
		}
		plugins = append(plugins, javaPlugin{
			Name: short.Name, State: "available", Version: list.Version, License: list.License, Source: short.Name, Classes: short.Classes,
		})
		rows = append(rows, []any{short.Name, list.Version, bytesize.Text(list.Size()), short.Summary})
	}
	return c.PrintTable(plugins, []string{"name", "version", "size", "description"}, rows)
}

func (c *workerConnection) printJavaPlugins(plugins []javaPlugin) error {
	var rows [][]any
	for _, p := range plugins {
		var classes []string
		for _, class := range mainClasses(p.Classes) {
			classes = append(classes, command.EscapeControls(class.Name))
		}
		rows = append(rows, []any{
			command.EscapeControls(p.Name), command.EscapeControls(p.Version), p.State, p.Sum[:12], strings.Join(classes, "\n"),
		})
	}
	return c.PrintTable(plugins, []string{"name", "version", "state", "sum", "classes"}, rows)
}
