// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// help writes the options in two columns, sorted by name.
func (o *Options) help(w io.Writer) {
	specs := slices.Clone(o.All)
	slices.SortFunc(specs, func(a, b *Option) int { return strings.Compare(a.sorted()[0], b.sorted()[0]) })
	const left, right = 40, 78 - 42
	fmt.Fprintf(w, "%-*s %s\n%-*s %s\n", left, "Option", "Description", left, "------", "-----------")
	for _, s := range specs {
		about := s.About
		if s.hasDef {
			about += " (default: " + s.DefaultValue + ")"
		}
		a, b := wrap(s.synopsis(), left), wrap(about, right)
		for i := range max(len(a), len(b)) {
			var l, r string
			if i < len(a) {
				l = a[i]
			}
			if i < len(b) {
				r = b[i]
			}
			fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("%-*s %s", left, l, r), " "))
		}
	}
}

// synopsis returns the names of the option with its argument, as in "--topic <String: topic>".
func (o *Option) synopsis() string {
	var names []string
	for _, n := range o.sorted() {
		if len(n) == 1 {
			names = append(names, "-"+n)
		} else {
			names = append(names, "--"+n)
		}
	}
	head := strings.Join(names, ", ")
	arg := o.kind
	if o.hint != "" {
		arg += ": " + o.hint
	}
	switch {
	case !o.takes:
		return head
	case o.optional:
		return head + " [" + arg + "]"
	}
	return head + " <" + arg + ">"
}

// wrap folds text at width, indenting continuation lines by two.
func wrap(text string, width int) []string {
	var lines []string
	for _, para := range strings.Split(text, "\n") {
		line := ""
		for _, word := range strings.Fields(para) {
			switch {
			case line == "":
				line = word
			case len(line)+1+len(word) <= width:
				line += " " + word
			default:
				lines = append(lines, line)
				line = "  " + word
			}
		}
		lines = append(lines, line)
	}
	return lines
}
