// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

//go:generate go run ../gendocs tools ../../../docs/reference

// PrintReference writes the reference page of Kafka's commands.
func PrintReference(w io.Writer) error {
	var b strings.Builder
	b.WriteString("# Kafka's command-line tools\n\n" +
		"<!-- Printed from the tables in internal/cli/kafka by `go generate ./internal/cli/kafka`. Do not edit. -->\n\n" +
		"Every script in the `bin` directory of Kafka " + Version + ". Those that are here take the same flags, print the same and end with the same\n" +
		"status. They run as `gregor kafka-topics …`, or under their own names after `gregor install-tools DIR` ([guide](../guide/command-line.md)).\n\n" +
		"| tool | what it does |\n|---|---|\n")
	here := slices.SortedFunc(slices.Values(Tools()), func(a, b Tool) int { return cmp.Compare(a.Name, b.Name) })
	for _, t := range here {
		fmt.Fprintf(&b, "| `%s` | %s |\n", t.Name, t.About)
	}
	b.WriteString("\n## Left out\n\n| tool | use instead |\n|---|---|\n")
	for _, x := range MissingTools() {
		fmt.Fprintf(&b, "| `%s` | %s |\n", x.Name, x.Instead)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
