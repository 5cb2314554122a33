// SPDX-License-Identifier: Apache-2.0

//go:build interop

package plugins

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// testAvroCases calls the converter directly. The tests of Debezium and Iceberg use it in the worker.
func testAvroCases(t *testing.T, n node) {
	classPath := filepath.Join(n.plugins, "worker", "*") + ":" + filepath.Join(n.plugins, "plugins", "avro", "*")
	cmd := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", classPath,
		"testdata/AvroCases.java", n.registry, n.admin)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
