//go:build interop

// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestTools: Kafka's tools and ours say the same and end with the same status.
// Each file of interop/tools is a table of command lines, which both run in
// order, each against a broker of its own, so that both find the same state.
func TestTools(t *testing.T) {
	t.Parallel()
	tables, err := filepath.Glob("*.txt")
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}
	for _, table := range tables {
		name := strings.TrimSuffix(filepath.Base(table), ".txt")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(table)
			if err != nil {
				t.Fatal(err)
			}
			compareTools(t, name, string(text))
		})
	}
}
