// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPagesAreCurrent(t *testing.T) {
	for subject := range subjects {
		dir := t.TempDir()
		if err := write(subject, dir); err != nil {
			t.Fatalf("%s: %v", subject, err)
		}
		files, err := os.ReadDir(dir)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %d pages were written (%v), want at least one", subject, len(files), err)
		}
		for _, f := range files {
			if read(t, "../../../docs/reference", f.Name()) != read(t, dir, f.Name()) {
				t.Errorf("docs/reference/%s is not current: run go generate ./...", f.Name())
			}
		}
	}
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}
