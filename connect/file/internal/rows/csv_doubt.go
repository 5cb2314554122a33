// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Doubter is a [Reader] that notices rows which may not be data. It yields them like any other, because it cannot be sure.
type Doubter interface {
	// Doubt describes such rows after the last one was read, or returns "".
	Doubt() string
}

var (
	totalsLabels = []string{"total", "totals", "grand total", "subtotal", "sum", "summe", "gesamt", "totale", "totaal"}
	unitLabel    = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[(\[][\pL\p{Sc}%°][^()\[\]]{0,11}[)\]]$`) })
)

// doubts watches the rows that become records.
type doubts struct {
	headerLine int // 0 unless an early row looks like the real header
	unitsLine  int // 0 if the first row has no units

	// These describe the last row.
	label string // its first cell with text
	line  int
}

func (d *doubts) observe(r csvRecord) {
	if d.line == 0 && holdsUnits(r.cells) {
		d.unitsLine = r.line
	}
	d.line = r.line
	d.label = ""
	if i := slices.IndexFunc(r.cells, hasText); i >= 0 {
		d.label = r.cells[i].text
	}
}

func hasText(c cell) bool { return strings.TrimSpace(c.text) != "" }

// holdsUnits reports whether all text of a row is like (kg) or [m/s].
func holdsUnits(cells []cell) bool {
	isValue := func(c cell) bool { return hasText(c) && !unitLabel().MatchString(strings.TrimSpace(c.text)) }
	return slices.ContainsFunc(cells, hasText) && !slices.ContainsFunc(cells, isValue)
}

func (d *doubts) Doubt() string {
	var found []string
	if d.headerLine > 0 {
		found = append(found, fmt.Sprintf("line %d looks like a header below a title (csv.skip.lines)", d.headerLine))
	}
	if d.unitsLine > 0 {
		found = append(found, fmt.Sprintf("line %d looks like a row of units", d.unitsLine))
	}
	if slices.Contains(totalsLabels, strings.ToLower(strings.Trim(d.label, " \t:"))) {
		found = append(found, fmt.Sprintf("line %d looks like a row of totals", d.line))
	}
	return strings.Join(found, " and ")
}
