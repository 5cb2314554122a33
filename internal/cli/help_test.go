// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/kafka"
	"gregor/internal/testing/assert"
)

// No tool is run, since some act on whatever runs on this machine.
func TestHelpListsTheToolsOfThePage(t *testing.T) {
	t.Parallel()
	help, _, status := typed(t.Context(), strings.NewReader(""), "--help")
	assert.Equal(t, "the exit status", status, 0)
	_, tools, _ := strings.Cut(help, "Kafka's own tools")
	commands := strings.Fields(tools)

	// The tools that Gregor lacks follow the first heading.
	rows, isPresent := 0, true
	for line := range strings.Lines(string(assert.Must(os.ReadFile("../../docs/reference/tools.md")))) {
		isPresent = isPresent && !strings.HasPrefix(line, "## ")
		name, isTool := strings.CutPrefix(line, "| `")
		if !isTool {
			continue
		}
		name, _, _ = strings.Cut(name, "`")
		rows++
		assert.Equal(t, "whether the help lists "+name, slices.Contains(commands, name), isPresent)
	}
	assert.Equal(t, "the tools on the page", rows, len(kafka.Tools())+len(kafka.MissingTools()))
}
