// SPDX-License-Identifier: Apache-2.0

package architecture

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

// The tables of "Where to find a feature" name files and folders, which must exist.
func TestFeaturesNameExistingFiles(t *testing.T) {
	_, section, _ := strings.Cut(string(readFile(t, "docs/architecture/README.md")), "\n## Where to find a feature\n")
	section, _, _ = strings.Cut(section, "\n## ")
	code := regexp.MustCompile("`([^`]+)`")
	folder, checked := "", 0
	for line := range strings.Lines(section) {
		if strings.HasPrefix(line, "Paths are relative to") {
			folder = code.FindStringSubmatch(line)[1]
		}
		cells := strings.Split(line, "|")
		if len(cells) < 3 {
			continue
		}
		// A name in parentheses lies in the folder before it.
		files := regexp.MustCompile(`\([^)]*\)`).ReplaceAllString(cells[2], "")
		for _, name := range code.FindAllStringSubmatch(files, -1) {
			checked++
			if found, _ := fs.Glob(repository, path.Join(folder, name[1])); len(found) == 0 {
				t.Errorf("%s: %s is not in %s", strings.TrimSpace(cells[1]), name[1], folder)
			}
		}
	}
	if checked == 0 {
		t.Error("the page names no files")
	}
}
