// SPDX-License-Identifier: Apache-2.0

package backslash

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestWarnings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	for text, want := range map[string]string{
		`multiline.start=^\d{4}-`:            ":1: multiline.start loses",
		"\ufeffa=1\r\ntopics=a,\\\r\n b\\.c": ":2: topics loses",
		`file=C:\logs`:                       ":1: file loses",
		`multiline.start=^\\d{4}-`:           "",
		`a=http\://b\t\u0041`:                "",
		"a=1\n# \\d":                         "",
		`{"url": "a\/b"}`:                    "",
	} {
		assert.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		if got := strings.Join(Warnings(path), "\n"); !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
