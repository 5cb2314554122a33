// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"runtime/debug"
	"testing"

	"gregor/internal/testing/await"
)

// TestMain gives the garbage collector more memory. These tests run servers inside the test process, and each
// server would tune the collector for one small node. Collecting then takes almost half of the tests' time.
// A server leaves the collector alone if the two variables are set.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" && os.Setenv("GOGC", "400") == nil {
		debug.SetGCPercent(400)
	}
	if os.Getenv("GOMEMLIMIT") == "" && os.Setenv("GOMEMLIMIT", "2GiB") == nil {
		debug.SetMemoryLimit(2 << 30)
	}
	await.RaiseParallel()
	os.Exit(m.Run())
}
