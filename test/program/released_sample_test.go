// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// Each release adds archives, and the same checks run on all of them. So make test always opens those of the newest release,
// but only a sample of the older ones. With EXHAUSTIVE it opens all. So it does in the required checks, which test the promise
// that the data of every release keeps opening.

// oneEndOfEach keeps one archive of each older release: that of a clean stop, or that of kill -9.
func oneEndOfEach(t *testing.T, archives []string) []string {
	t.Helper()
	sample := seeds.OneIn(t, 2) // The two archives of a release are neighbours, and so form one run of the sample.
	return slices.DeleteFunc(slices.Clone(archives), func(archive string) bool {
		both := assert.Must(filepath.Glob(filepath.Join(releasedData, commitOf(archive)+"-*.tar.gz")))
		return len(both) == 2 && !isAlwaysOpened(archive) && sample.Skip()
	})
}

// sampleOfOlder keeps a third of the older archives of one feature.
func sampleOfOlder(t *testing.T, archives []string) []string {
	t.Helper()
	sample := seeds.OneIn(t, 3)
	kept := slices.DeleteFunc(slices.Clone(archives), func(archive string) bool { return !isAlwaysOpened(archive) && sample.Skip() })
	if len(kept) == 0 {
		return archives
	}
	return kept
}

// isAlwaysOpened is true for the archives of the newest release, for those that this run has made, and for all in the required checks.
func isAlwaysOpened(archive string) bool {
	if os.Getenv("REQUIRED_ONLY") != "" {
		return true
	}
	newest, _, _ := strings.Cut(string(assert.Must(os.ReadFile("../../interop/clients/releases.txt"))), "\n")
	return commitOf(archive) == newest || commitOf(archive) == os.Getenv("RELEASED")
}

func commitOf(archive string) string {
	commit, _, _ := strings.Cut(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), "-")
	return commit
}

func TestSamplesOfReleasedData(t *testing.T) {
	t.Setenv("EXHAUSTIVE", "")
	t.Setenv("REQUIRED_ONLY", "")
	archives := assert.Must(filepath.Glob(filepath.Join(releasedData, "*.tar.gz")))
	ends, third := oneEndOfEach(t, archives), sampleOfOlder(t, archives)

	if !slices.ContainsFunc(archives, isAlwaysOpened) {
		t.Error("no archive is known as that of the newest release")
	}
	for _, archive := range archives {
		if !slices.ContainsFunc(ends, func(kept string) bool { return commitOf(kept) == commitOf(archive) }) {
			t.Errorf("the release of %s is not opened", archive)
		}
		if isAlwaysOpened(archive) && (!slices.Contains(ends, archive) || !slices.Contains(third, archive)) {
			t.Errorf("%s is of the newest release, but is left out", archive)
		}
	}

	for _, variable := range []string{"EXHAUSTIVE", "REQUIRED_ONLY"} {
		t.Setenv(variable, "1")
		assert.Equal(t, "the ends with "+variable, len(oneEndOfEach(t, archives)), len(archives))
		assert.Equal(t, "the sample with "+variable, len(sampleOfOlder(t, archives)), len(archives))
		t.Setenv(variable, "")
	}
}
