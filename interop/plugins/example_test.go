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
	if err != nil || !strings.Contains(string(output), "iceberg: U 1 Ada 110") {
		t.Fatalf("%v, want the update in the output:\n%s", err, output)
	}

	rows := python(t, "read_table.py", filepath.Join(warehouse, "shop", "customers"), "_cdc.offset", "_cdc.op", "id", "name", "points")
	assert.Equal(t, "what PyIceberg reads", rows, "0 I 1 Ada 10\n1 I 2 Grace 20\n2 I 3 Edsger None\n3 U 1 Ada 110\n4 D 2 Grace 20")
}
