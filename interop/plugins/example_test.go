// SPDX-License-Identifier: Apache-2.0

//go:build interop

package plugins

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

func TestExampleIceberg(t *testing.T) {
	t.Parallel()
	warehouse := t.TempDir()
	cmd := exec.CommandContext(t.Context(), fixture.Cache("examples", "iceberg"), "-warehouse", warehouse, "-plugins", t.TempDir())
	cmd.Env = append(os.Environ(), "MAVEN_REPOSITORY=") // The real Maven gets the jars, as for a new user.
	output, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "lake: 1 Ada 110") {
		t.Fatalf("%v, want the update in the output:\n%s", err, output)
	}

	rows := python(t, "read_table.py", filepath.Join(warehouse, "shop", "customers"), "id", "name", "points", "since", "card", "rate")
	assert.Equal(t, "what PyIceberg reads", rows,
		"1 Ada 110 2019-12-10 18446744073709551615 1.2345\n3 Edsger None 1969-07-20 None 12345678.9012")
}
