// SPDX-License-Identifier: Apache-2.0

// Package catalog lists converters, transforms and predicates as the REST API shows them.
package catalog

import "gregor/connect"

// Entry is a class in one of its roles.
type Entry struct {
	Class    string
	Type     string // converter, header_converter, transformation or predicate
	Doc      string
	Settings []connect.Setting
}

// Of returns an entry for each role of each plugin, under its first class.
func Of(plugins ...connect.Plugin) []Entry {
	var entries []Entry
	for _, p := range plugins {
		add := func(role string, has bool) {
			if has {
				entries = append(entries, Entry{Class: Class(p), Type: role, Doc: p.Doc, Settings: p.Settings})
			}
		}
		add("converter", p.Converter != nil)
		add("header_converter", p.HeaderConverter != nil)
		add("transformation", p.Transform != nil)
		add("predicate", p.Predicate != nil)
	}
	return entries
}

// Class returns the plugin's first class, or its name if it has none.
func Class(p connect.Plugin) string {
	if len(p.Classes) == 0 {
		return p.Name
	}
	return p.Classes[0].Connector
}

// Select returns the first plugin that a class or its short form names, or the zero Plugin.
func Select(plugins []connect.Plugin, class string) connect.Plugin {
	for _, p := range plugins {
		if _, ok := p.Match(class); ok {
			return p
		}
	}
	return connect.Plugin{}
}

// Find is Select for the plugin's first entry.
func Find(plugins []connect.Plugin, class string) (Entry, bool) {
	if entries := Of(Select(plugins, class)); len(entries) > 0 {
		return entries[0], true
	}
	return Entry{}, false
}

// Plugin returns a plugin that is known by its class and has no constructor yet.
func Plugin(class, doc string, settings ...connect.Setting) connect.Plugin {
	return connect.Plugin{Name: class, Classes: []connect.Class{{Connector: class}}, Doc: doc, Settings: settings}
}
