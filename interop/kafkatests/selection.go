// SPDX-License-Identifier: Apache-2.0

package kafkatests

import (
	"cmp"
	"strings"
)

// runnerArgument returns the argument with which java/runner/Runner.java runs a class, or "" if no test of it is selected.
// Each word of only is a class without its package, and optionally # and a regular expression for its methods. No words select all.
func runnerArgument(c class, only []string, expected []expectation) string {
	var selected []string
	for _, word := range only {
		name, methods, _ := strings.Cut(word, "#")
		if strings.HasSuffix("."+c.name, "."+name) {
			selected = append(selected, cmp.Or(methods, ".*"))
		}
	}
	if len(only) == 0 {
		selected = []string{".*"}
	}
	if len(selected) == 0 {
		return ""
	}

	exceptions := ""
	for _, e := range expected {
		if e.class == c.name && e.kind == leftOut {
			exceptions += "(?!" + e.method + "$)"
		}
	}
	return strings.Join(append([]string{c.name}, c.options...), ",") + "#" + exceptions + "(" + strings.Join(selected, "|") + ")"
}
