// SPDX-License-Identifier: Apache-2.0

package source

import (
	"fmt"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/connect/sql/internal/database"
	"gregor/internal/base/javaregexp"
)

// The properties that name key columns table by table.
const (
	idMapping   = "incrementing.column.mapping"
	timeMapping = "timestamp.columns.mapping"
)

// columnRule gives the key columns of the tables that match.
type columnRule struct {
	tables  *javaregexp.Pattern
	columns []string
}

func parseColumnMapping(c connect.Config, property string) ([]columnRule, error) {
	var rules []columnRule
	for _, item := range c.List(property) {
		colon := strings.LastIndexByte(item, ':')
		var columns []string
		for name := range strings.SplitSeq(strings.Trim(item[colon+1:], " []"), "|") {
			columns = append(columns, strings.TrimSpace(name))
		}
		if colon <= 0 || slices.Contains(columns, "") || (property == idMapping && len(columns) > 1) {
			return nil, connect.InvalidSetting(property, "%q must be REGEX:COLUMN, or for timestamps REGEX:[COLUMN|COLUMN]", item)
		}
		tables, err := javaregexp.Compile(strings.TrimSpace(item[:colon]))
		if err != nil {
			return nil, connect.InvalidSetting(property, "%v", err)
		}
		rules = append(rules, columnRule{tables, columns})
	}
	return rules, nil
}

// mappedColumns returns the columns that a mapping has for a table, or else those that are set for all tables.
func mappedColumns(c connect.Config, property string, table database.Table, general []string) ([]string, error) {
	rules, err := parseColumnMapping(c, property)
	if err != nil || len(rules) == 0 {
		return general, err
	}
	var found []string
	for _, rule := range rules {
		if !matches(rule.tables, table) {
			continue
		}
		if found != nil && !slices.Equal(found, rule.columns) {
			return nil, fmt.Errorf("it matches items of %s that name different columns", property)
		}
		found = rule.columns
	}
	switch {
	case found != nil:
		return found, nil
	case len(general) == 0:
		return nil, fmt.Errorf("it matches no item of %s", property)
	}
	return general, nil
}
