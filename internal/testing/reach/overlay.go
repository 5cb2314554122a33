// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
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
func editedFiles(root fs.FS, faults []fault) (map[string]string, error) {
	files := map[string]string{}
	for _, f := range faults {
		for _, e := range f.edits {
			if err := e.apply(root, f.name, files); err != nil {
				return nil, fmt.Errorf("fault %s: %w", f.name, err)
			}
		}
	}
	return files, nil
}

func (e edit) apply(root fs.FS, name string, files map[string]string) error {
	text, edited := files[e.file]
	if !edited {
		content, err := fs.ReadFile(root, e.file)
		if err != nil {
			return err
		}
		text = string(content)
	}
	at, err := findOnce(e.file, text, e.old)
	if err != nil {
		return err
	}

	text = text[:at] + strings.ReplaceAll(e.new, "ACTIVE", fmt.Sprintf("putBack(%q)", name)) + text[at+len(e.old):]
	parsed, err := parser.ParseFile(token.NewFileSet(), e.file, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	files[e.file] = text
	files[path.Join(path.Dir(e.file), "put_back.go")] = fmt.Sprintf(switchFile, parsed.Name.Name)
	return nil
}

func findOnce(file, text, part string) (at int, _ error) {
	if n := strings.Count(text, part); n != 1 {
		return 0, fmt.Errorf("%s has %q %d times, want once; adapt the table in internal/testing/reach", file, part, n)
	}
	return strings.Index(text, part), nil
}

func writeOverlay(folder string) error {
	files, err := editedFiles(os.DirFS("."), append([]fault{pauses, pausedBranches, sizes}, faults...))
	if err != nil {
		return err
	}
	files[storage+"pause_read.go"] = pauseFile

	replace := map[string]string{}
	for name, text := range files {
		replace[name] = filepath.Join(folder, strings.ReplaceAll(name, "/", "_")+".txt")
		if err := os.WriteFile(replace[name], []byte(text), 0o600); err != nil {
			return err
		}
	}

	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, "overlay.json"), overlay, 0o600)
}
