// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"
	"slices"
	"strings"

	"gregor/connect"
)

// minSharedSettings is the size from which a set of settings that several plug-ins have is printed once.
const minSharedSettings = 5

// pageSection is a section of the connectors' page.
type pageSection struct {
	level, title, text string
	settings           []connect.Setting
}

// sharedSettings are those that exactly these sections have, with the same values, default and meaning.
type sharedSettings struct {
	owners   []string
	settings []connect.Setting
}

func findSharedSettings(sections []pageSection) (sets []sharedSettings) {
	var distinct []connect.Setting
	owners := map[string][]string{}
	for _, section := range sections {
		for _, s := range section.settings {
			row := settingRow(s)
			if owners[row] == nil {
				distinct = append(distinct, s)
			}
			owners[row] = append(owners[row], section.title)
		}
	}

	for _, s := range distinct {
		titles := owners[settingRow(s)]
		i := slices.IndexFunc(sets, func(set sharedSettings) bool { return slices.Equal(set.owners, titles) })
		if i < 0 {
			i = len(sets)
			sets = append(sets, sharedSettings{owners: titles})
		}
		sets[i].settings = append(sets[i].settings, s)
	}
	return slices.DeleteFunc(sets, func(set sharedSettings) bool {
		return len(set.owners) == 1 || len(set.settings) < minSharedSettings
	})
}

func (s sharedSettings) title() string { return "Settings of " + strings.Join(s.owners, ", ") }

// sectionsWithShared prints each section with links in place of its shared settings, and then those.
func (p *page) sectionsWithShared(sections []pageSection) {
	sets := findSharedSettings(sections)
	for _, section := range sections {
		var links []string
		for _, set := range sets {
			if slices.Contains(set.owners, section.title) {
				anchor := strings.NewReplacer(",", "", " ", "-").Replace(strings.ToLower(set.title()))
				links = append(links, fmt.Sprintf("[%d shared settings such as `%s`](#%s)", len(set.settings), set.settings[0].Name, anchor))
				section.settings = without(section.settings, set.settings)
			}
		}
		if links != nil {
			section.text += "\n\nIt also has " + strings.Join(links, " and ") + "."
		}
		p.section(section.level+" "+section.title, section.text, section.settings)
	}

	p.section("## Shared settings", "", nil)
	for _, set := range sets {
		p.section("### "+set.title(), "", set.settings)
	}
}
