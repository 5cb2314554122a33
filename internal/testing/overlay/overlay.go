// SPDX-License-Identifier: Apache-2.0

// Package overlay puts deliberate faults into the product for one build, with the go command's flag
// -overlay. A test can so show that it finds a fault, and the product needs no switch for it.
//
// An edit names its place by the source text. Apply fails when that text has changed, so every
// table of edits should have a quick test that only applies them. Rules does that and the rest for
// a table of safety rules.
package overlay

import (
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Files has the new content of edited and added Go files. The paths are relative to the directory
// in which the go command will run.
type Files map[string]string

// Apply replaces old, which must occur exactly once in the file, and checks the syntax of the
// result. It reads the file from root unless an earlier edit has changed it.
func (f Files) Apply(root fs.FS, file, old, replacement string) error {
	text, isEdited := f[file]
	if !isEdited {
		content, err := fs.ReadFile(root, file)
		if err != nil {
			return err
		}
		text = string(content)
	}

	at, err := FindOnce(file, text, old)
	if err != nil {
		return err
	}
	text = text[:at] + replacement + text[at+len(old):]
	if _, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution); err != nil {
		return err
	}

	f[file] = text
	return nil
}

// FindOnce returns the position of part in the text of a file, and fails unless there is exactly one.
func FindOnce(file, text, part string) (at int, _ error) {
	if n := strings.Count(text, part); n != 1 {
		return 0, fmt.Errorf("%s has %q %d times, want once; adapt the table that names this text", file, part, n)
	}
	return strings.Index(text, part), nil
}

// Write stores the files in a folder, and returns the argument for -overlay, which is the path of
// overlay.json in that folder.
func (f Files) Write(folder string) (string, error) {
	replace := map[string]string{}
	for name, text := range f {
		replace[name] = filepath.Join(folder, strings.ReplaceAll(name, "/", "_")+".txt")
		if err := os.WriteFile(replace[name], []byte(text), 0o600); err != nil {
			return "", err
		}
	}

	content, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(folder, "overlay.json")
	return path, os.WriteFile(path, content, 0o600)
}
