// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"strings"

	"gregor/internal/testing/overlay"
)

// fault is a former fault of the product, which the random workload must find.
type fault struct {
	name string
	// symptom is a regular expression for the failure, so that no other one counts.
	symptom string
	edits   []edit
}

// edit replaces a text that occurs once in a file. In the new text, ACTIVE is true while the fault is active.
// Without that, the new text must behave like the old one.
type edit struct{ file, old, new string }

const switchFile = `package %s

import (
	"os"
	"slices"
	"strings"
)

var activeFaults = strings.Split(os.Getenv("PUT_BACK"), ",")

func putBack(name string) bool { return slices.Contains(activeFaults, name) }
`

// editedFiles returns the new content of all files that faults change or add, by their paths.
func editedFiles(root fs.FS, faults []fault) (overlay.Files, error) {
	files := overlay.Files{}
	for _, f := range faults {
		for _, e := range f.edits {
			if err := e.apply(root, f.name, files); err != nil {
				return nil, fmt.Errorf("fault %s: %w", f.name, err)
			}
		}
	}
	return files, nil
}

func (e edit) apply(root fs.FS, name string, files overlay.Files) error {
	replacement := strings.ReplaceAll(e.new, "ACTIVE", fmt.Sprintf("putBack(%q)", name))
	if err := files.Apply(root, e.file, e.old, replacement); err != nil {
		return err
	}

	parsed, err := parser.ParseFile(token.NewFileSet(), e.file, files[e.file], parser.PackageClauseOnly)
	if err != nil {
		return err
	}
	files[path.Join(path.Dir(e.file), "put_back.go")] = fmt.Sprintf(switchFile, parsed.Name.Name)
	return nil
}

func writeOverlay(folder string) error {
	files, err := editedFiles(os.DirFS("."), append([]fault{pauses, pausedBranches, sizes}, faults...))
	if err != nil {
		return err
	}
	files[storage+"pause_read.go"] = pauseFile

	_, err = files.Write(folder)
	return err
}
