// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/textfile"
)

// columns says which cells of a file's rows belong to which fields.
type columns struct {
	shape   *shape
	ofField []int    // the column of each field, or -1
	count   int      // of the cells that a row must have; any further ones must be blank
	header  []string // nil if the file has none
	unnamed []int    // columns that must be blank, because a generated schema has no field for them
	spaced  bool     // a space follows each separator of the header, so it belongs to the separator in the rows too
}

// columnsOf is given the first record of a file.
func (r *csvReader) columnsOf(first csvRecord) (*columns, error) {
	// Data can have any character, so without a header only a single column is suspicious.
	if other := r.parser.likelySeparator(first); other != 0 && (r.hasHeader || len(first.cells) == 1) {
		return nil, fmt.Errorf("the cells seem to be separated by %q and not by %q; set csv.separator.char=%d", string(other), r.parser.separator, other)
	}
	given := r.schemas.given
	if !r.hasHeader && given != nil {
		return byPosition(given), nil
	}
	if !r.hasHeader {
		names := make([]string, len(first.cells))
		for i := range names {
			names[i] = fmt.Sprintf("column%02d", i+1)
		}
		generated, err := r.schemas.generate(names)
		if err != nil {
			return nil, err
		}
		return byPosition(generated), nil
	}
	if first.err != nil {
		return nil, fmt.Errorf("the header is malformed at %w", first.err)
	}
	c := &columns{header: headerNames(first), shape: given}
	c.count = len(c.header)
	c.spaced = c.count > 1 && r.parser.countOutsideQuotes(first.text, r.parser.separator+" ") >= len(first.cells)-1
	if c.count == 1 && strings.HasPrefix(first.text, "# ") {
		return nil, fmt.Errorf("%.40q is a comment and not a header; %s", first.text, titleAdvice)
	}
	if given != nil {
		return c, c.match(r.caseSensitive)
	}
	return c, c.generate(r.schemas)
}

func byPosition(s *shape) *columns {
	c := &columns{shape: s, count: len(s.value.Fields)}
	for i := range c.count {
		c.ofField = append(c.ofField, i)
	}
	return c
}

func headerName(c cell) string { return strings.TrimSpace(textfile.TrimMark(c.text)) }

// headerNames leaves out the empty columns at the right, which spreadsheets save if they were ever formatted.
func headerNames(header csvRecord) []string {
	names := []string{}
	for _, c := range header.cells {
		names = append(names, headerName(c))
	}
	for len(names) > 1 && names[len(names)-1] == "" {
		names = names[:len(names)-1]
	}
	return names
}

func (c *columns) generate(s *schemas) (err error) {
	var names []string
	seen := map[string]int{}
	for column, name := range c.header {
		if name == "" {
			c.unnamed = append(c.unnamed, column)
			continue
		}
		if earlier, repeated := seen[name]; repeated {
			return repeatedName(name, earlier, column)
		}
		seen[name] = column
		names = append(names, name)
		c.ofField = append(c.ofField, column)
	}
	c.shape, err = s.generate(names)
	return err
}

func repeatedName(name string, first, second int) error {
	return fmt.Errorf("columns %d and %d of the header are both named %.80q; rename one, "+
		"or name them by position with value.schema, csv.first.row.as.header=false and csv.skip.lines=1", first+1, second+1, name)
}

// match finds the column of each field of a given schema. Other columns are left out.
func (c *columns) match(caseSensitive bool) error {
	missing := ""
	for _, field := range c.shape.value.Fields {
		isField := func(name string) bool { return name == field.Name }
		if !caseSensitive && !slices.ContainsFunc(c.header, isField) {
			isField = func(name string) bool { return strings.EqualFold(name, field.Name) }
		}
		column := slices.IndexFunc(c.header, isField)
		c.ofField = append(c.ofField, column)
		if column < 0 {
			if _, err := null(field.Schema); err != nil {
				return fmt.Errorf("the header has no column %q, which value.schema requires, but %.200q; %s", field.Name, c.header, titleAdvice)
			}
			missing = field.Name
		} else if next := slices.IndexFunc(c.header[column+1:], isField); next >= 0 {
			return repeatedName(field.Name, column, column+1+next)
		}
	}
	if missing == "" {
		return nil
	}
	// A column that was renamed would otherwise be null in every record, without an error.
	for column, name := range c.header {
		if name != "" && !slices.Contains(c.ofField, column) {
			return fmt.Errorf("the header has no column %q, and value.schema has no field %.80q; rename the column, or add it to the schema; %s",
				missing, name, titleAdvice)
		}
	}
	return nil
}

func (c *columns) checkUnnamed(r csvRecord) error {
	for _, column := range c.unnamed {
		if column < len(r.cells) && hasContent(r.cells[column]) {
			return fmt.Errorf("line %d, column %d has a value but no name in the header; name it, or choose the columns with value.schema; %s",
				r.line, column+1, titleAdvice)
		}
	}
	return nil
}

// isHeader is false for a single column, in which a value may well equal the name.
func (c *columns) isHeader(r csvRecord) bool {
	holds := func(name string, c cell) bool { return name == headerName(c) }
	return len(c.header) > 1 && slices.EqualFunc(c.header, r.cells[:c.count], holds)
}

// fits reports whether a record has a cell for each column, and only blank ones beyond them.
func (c *columns) fits(r csvRecord) bool {
	return len(r.cells) >= c.count && !slices.ContainsFunc(r.cells[c.count:], hasContent)
}
