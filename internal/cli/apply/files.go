// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/cli/apply/manifest"
)

const (
	// standardInput is the name of the file that -f - stands for.
	standardInput = "standard input"
	// maxEntries ends the search of a directory that was named by mistake.
	maxEntries = 100_000
)

var extensions = []string{".yaml", ".yml", ".json"}

// fileList collects the files that the flags -f name. A file that is reached in two ways is in it once.
type fileList struct {
	paths []string
	// skipped has the files in directories that look like declarations, but have another extension.
	skipped []string
	seen    map[string]bool // by real path
	entries int             // of all directories
}

func listFiles(arguments []string) (fileList, error) {
	l := fileList{seen: map[string]bool{}}
	for _, path := range arguments {
		if err := l.addArgument(path); err != nil {
			return l, err
		}
	}
	return l, nil
}

func (l *fileList) addArgument(path string) error {
	if path == "-" {
		if !slices.Contains(l.paths, path) {
			l.paths = append(l.paths, path)
		}
		return nil
	}

	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		l.addFile(path)
		return nil
	}

	// The directory is searched afresh, so that it does not seem empty because another flag has named its files.
	inside := fileList{seen: map[string]bool{}}
	if err := inside.addDirectory(path); err != nil {
		return err
	}
	if len(inside.paths) == 0 {
		return fmt.Errorf("%s has no file whose name ends with %s", path, strings.Join(extensions, ", "))
	}

	l.skipped = append(l.skipped, inside.skipped...)
	for _, file := range inside.paths {
		l.addFile(file)
	}
	return nil
}

func (l *fileList) addFile(path string) {
	if l.isNew(path) {
		l.paths = append(l.paths, path)
	}
}

func (l *fileList) isNew(path string) bool {
	// A pipe has no real path, and is known by the given one.
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}

	wasSeen := l.seen[path]
	l.seen[path] = true
	return !wasSeen
}

// addDirectory includes subdirectories and follows links, because --prune would delete what a skipped file declares.
// Hidden entries are those of editors and Git, and the second copy of the files in a mounted ConfigMap.
func (l *fileList) addDirectory(dir string) error {
	if !l.isNew(dir) {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	l.entries += len(entries)
	if l.entries > maxEntries {
		return fmt.Errorf("%s: the directories have more than %d entries; name those with the files", dir, maxEntries)
	}

	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		if err := l.addEntry(filepath.Join(dir, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (l *fileList) addEntry(path string) error {
	name := strings.ToLower(filepath.Base(path))
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return err // A broken link may stand for a directory.
	case info.IsDir():
		return l.addDirectory(path)
	case !slices.Contains(extensions, filepath.Ext(name)):
		if slices.ContainsFunc(extensions, func(extension string) bool { return strings.Contains(name, extension) }) {
			l.skipped = append(l.skipped, path)
		}
	case !info.Mode().IsRegular():
		return &fs.PathError{Op: "read", Path: path, Err: errors.New("it is not a regular file")}
	default:
		l.addFile(path)
	}
	return nil
}

// readFiles reads files as one. The result has its Sources also with an error.
func readFiles(paths []string, stdin io.Reader) (manifest.File, error) {
	var set manifest.Set
	for _, path := range paths {
		if err := readFile(&set, path, stdin); err != nil {
			file, _ := set.File()
			return file, err
		}
	}
	return set.File()
}

func readFile(set *manifest.Set, path string, stdin io.Reader) error {
	name, in := standardInput, stdin
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		name, in = path, f
	}

	if err := set.Add(name, in); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
