// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/catalog"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/task"
	"gregor/internal/service/connect/transform"
)

//go:generate go run ../../../cli/gendocs connect ../../../../docs/reference

type page struct{ strings.Builder }

func newPage(title, introduction string) *page {
	p := &page{}
	fmt.Fprintf(p, "# %s\n\n<!-- Printed by `go generate ./internal/service/connect/server`. Do not edit. -->\n\n%s\n", title, introduction)
	return p
}

// ReferencePages returns the pages of docs/reference by file name.
func ReferencePages(plugins []connect.Plugin) map[string]string {
	return map[string]string{"connect-worker-configs.md": workerPage(), "connector-configs.md": connectorPage(plugins)}
}

func workerPage() string {
	p := newPage("Settings of Connect workers", "For the file of `gregor connect`. In `server.properties`, put `connect.` before each name that does not\n"+
		"begin with `gregor.connect.`. See [workers](../guide/connect/workers.md).")
	var groups []string
	settings := map[string][]connect.Setting{}
	for _, s := range workerSettings() {
		group := cmp.Or(s.Group, "Java only")
		settings[group] = append(settings[group], s)
		if !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
	}
	for _, group := range groups {
		p.section("## "+group, "", settings[group])
	}
	return p.String()
}

func connectorPage(plugins []connect.Plugin) string {
	p := newPage("Settings of connectors, converters and transforms", "See the [Connect guide](../guide/connect/README.md) for how to use them.")
	sources, sinks := task.CommonSettings(false), task.CommonSettings(true)
	p.section("## All connectors", "", without(sources, without(sources, sinks)))
	p.section("## All sources", "", without(sources, sinks))
	p.section("## All sinks", "", without(sinks, sources))

	var sections []pageSection
	for _, plugin := range plugins {
		names := []string{plugin.Name}
		for _, class := range plugin.Classes {
			names = append(names, class.Connector)
		}
		text := escapeMarkdown(plugin.Doc) + "\n\n`connector.class`: " + codeList(names) + "."
		sections = append(sections, pageSection{level: "##", title: plugin.Name, text: text, settings: plugin.Settings})
	}
	converters := catalogSections("Converters", "Their settings follow `key.converter.`, `value.converter.` or `header.converter.`.",
		convert.Catalog())
	transforms := catalogSections("Transforms and predicates", "Their settings follow `transforms.ALIAS.` or `predicates.ALIAS.`.",
		transform.Catalog())
	p.sectionsWithShared(slices.Concat(sections, converters, transforms))
	return p.String()
}

func without(settings, others []connect.Setting) []connect.Setting {
	return slices.DeleteFunc(slices.Clone(settings), func(s connect.Setting) bool {
		return slices.ContainsFunc(others, func(other connect.Setting) bool { return other.Name == s.Name })
	})
}

// catalogSections has one section for the variants of a class, such as Cast$Key and Cast$Value.
func catalogSections(title, introduction string, entries []catalog.Entry) []pageSection {
	sections := []pageSection{{level: "##", title: title, text: introduction}}
	shortName := func(e catalog.Entry) string {
		name, _, _ := strings.Cut(e.Class[strings.LastIndexByte(e.Class, '.')+1:], "$")
		return name
	}
	classes := map[string][]string{}
	settings := map[string][]connect.Setting{} // Those of $Value come last, and say how $Key differs.
	for _, e := range entries {
		classes[shortName(e)] = slices.Compact(append(classes[shortName(e)], e.Class))
		settings[shortName(e)] = e.Settings
	}
	for _, e := range entries {
		if name := shortName(e); classes[name] != nil {
			text := escapeMarkdown(e.Doc) + "\n\nClass: " + codeList(classes[name]) + "."
			sections = append(sections, pageSection{level: "###", title: name, text: text, settings: settings[name]})
			delete(classes, name)
		}
	}
	return sections
}

func (p *page) section(heading, text string, settings []connect.Setting) {
	fmt.Fprintf(p, "\n%s\n", strings.TrimSpace(heading+"\n\n"+text))
	var rows, ignored []string
	for _, s := range settings {
		if s.Ignored {
			ignored = append(ignored, s.Name)
		} else {
			rows = append(rows, settingRow(s))
		}
	}
	if len(rows) > 0 {
		fmt.Fprintf(p, "\n| name | values | default | meaning |\n|---|---|---|---|\n%s\n", strings.Join(rows, "\n"))
	}
	if len(ignored) > 0 {
		fmt.Fprintf(p, "\nAccepted without effect: %s.\n", codeList(ignored))
	}
}

func settingRow(s connect.Setting) string {
	values, byDefault := strings.ToLower(cmp.Or(s.Type, connect.SettingString)), ""
	if len(s.OneOf) > 0 {
		values = codeList(s.OneOf)
	}
	if s.Default != "" {
		byDefault = codeList([]string{s.Default})
	} else if s.Required {
		byDefault = "required"
	}
	cell := strings.NewReplacer("|", `\|`, "\n", `\n`).Replace
	return fmt.Sprintf("| `%s` | %s | %s | %s |", s.Name, cell(values), cell(byDefault), cell(escapeMarkdown(s.Doc)))
}

func codeList(items []string) string { return "`" + strings.Join(items, "`, `") + "`" }

// escapeMarkdown leaves code spans as they are.
func escapeMarkdown(text string) string {
	parts := strings.Split(text, "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = strings.NewReplacer("*", `\*`, "<", `\<`, "__", `\_\_`, "$", `\$`).Replace(parts[i])
	}
	return strings.Join(parts, "`")
}
