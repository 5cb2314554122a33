// SPDX-License-Identifier: Apache-2.0

package config

import (
	"strings"
	"testing"
)

func TestBackupStoreNeedsAnotherStoreBesideIt(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"gregor.backup.url=/b":                          "set only gregor.tier.url",
		"gregor.tier.url=/b\ngregor.backup.url=/b":      "set only gregor.tier.url",
		"gregor.tier.url=/a\ngregor.backup.url=ftp://b": "configuration gregor.backup.url",
	} {
		if _, err := load(t, file, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %v, want %q", file, err, want)
		}
	}
}
