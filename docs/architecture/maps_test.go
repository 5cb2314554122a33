// SPDX-License-Identifier: Apache-2.0

package architecture

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

// The doc.go of a large package groups its files by subject. A name of a file that was renamed would mislead the reader.
func TestPackageMapsNameExistingFiles(t *testing.T) {
	fileName := regexp.MustCompile(`[\w*/]+\.go\b`)
	checked := 0
	for _, file := range productFiles(t) {
		if path.Base(file) != "doc.go" {
			continue
		}
		comment, _, _ := strings.Cut(string(readFile(t, file)), "\npackage ")
		if !strings.Contains(comment, "// # Files") {
			continue
		}

		checked++
		for _, name := range fileName.FindAllString(comment, -1) {
			if found, _ := fs.Glob(repository, path.Join(path.Dir(file), name)); len(found) == 0 {
				t.Errorf("%s names %s, which is not in its folder", file, name)
			}
		}
	}
	if checked == 0 {
		t.Error("no doc.go has the heading Files")
	}
}
