// SPDX-License-Identifier: Apache-2.0

package door

import (
	"os"
	"testing"
)

func TestLocked(t *testing.T) {
	if opens(false) {
		t.Error("the door opens without a key")
	}
}

func TestFailsAndExits(t *testing.T) {
	if opens(false) {
		os.Stdout.WriteString("--- FAIL: TestFailsAndExits\n")
		os.Exit(1)
	}
}

func TestSeeds(t *testing.T) {
	if seeds := os.Getenv("SEED") + os.Getenv("SEEDS"); seeds != "7" {
		t.Fatalf("the seeds are %q", seeds)
	}
	TestLocked(t)
}

func TestBroken(t *testing.T) { t.Error("this test always fails") }

var flakyRuns int

// TestFlaky passes only in its first run with all rules.
func TestFlaky(t *testing.T) {
	flakyRuns++
	t.Run("part", func(t *testing.T) {
		if flakyRuns > 1 || opens(false) {
			t.Error("this test fails now and then")
		}
	})
}

func TestSkipped(t *testing.T) { t.Skip() }
