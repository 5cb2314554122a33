// SPDX-License-Identifier: Apache-2.0

package install

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// layout tells one plug-in from a directory of Kafka's plugin.path, in which each entry is a plug-in. In one folder
// these would run with each other's libraries. A nil layout is that of one plug-in.
type layout struct {
	dir   string
	root  string              // is the first folder that has more than another folder around its jars
	parts map[string][]string // has the paths of the jars, by the entry of root that they are or are in
}

// readLayout returns nil if the files have the marks of one plug-in.
func readLayout(dir string) *layout {
	var jars []string
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error { // The files were just written.
		if err == nil && !entry.IsDir() && isJar(name) {
			jars = append(jars, name)
		}
		return err
	})

	for root := "."; ; {
		l := &layout{dir: dir, root: root, parts: map[string][]string{}}
		for _, jar := range jars {
			part, _, _ := strings.Cut(strings.TrimPrefix(jar, root+"/"), "/")
			l.parts[part] = append(l.parts[part], jar)
		}

		switch names := l.names(); {
		case l.hasManifest(".") || l.parts["lib"] != nil || l.parts["libs"] != nil || len(jars) < 2:
			return nil
		case len(names) > 1:
			return l
		default:
			root = path.Join(root, names[0])
		}
	}
}

func (l *layout) names() []string { return slices.Sorted(maps.Keys(l.parts)) }

func (l *layout) hasManifest(part string) bool {
	_, err := os.Stat(filepath.Join(l.dir, l.root, part, "manifest.json"))
	return err == nil
}

// checkManifests needs no Java, which the mixed libraries of several plug-ins may end.
func (l *layout) checkManifests() error {
	if l == nil {
		return nil
	}
	return severalError(slices.DeleteFunc(l.names(), func(part string) bool { return !l.hasManifest(part) }))
}

// checkClasses counts the folders with classes of Connect. A jar beside them counts if it has a connector, unless there
// are also jars without such classes, which are the libraries of one plug-in. Jars alone are one plug-in too, such as
// a source and its sink, unless they would run with each other's classes.
func (l *layout) checkClasses(found []Scanned) error {
	if l == nil {
		return nil
	}

	var folders, jars []string
	hasLibraries := false
	for _, part := range l.names() {
		classes, err := l.classesIn(part, found)
		if err != nil {
			return err
		}

		switch isFolder := l.parts[part][0] != path.Join(l.root, part); {
		case len(classes) == 0:
			hasLibraries = hasLibraries || !isFolder
		case isFolder:
			folders = append(folders, part)
		case slices.ContainsFunc(classes, Scanned.IsConnector):
			jars = append(jars, part)
		}
	}

	if hasLibraries {
		return severalError(folders)
	}
	if len(folders) == 0 {
		if conflict, err := l.haveConflict(jars); err != nil || !conflict {
			return err
		}
	}
	return severalError(append(folders, jars...))
}

// haveConflict reports whether two of the jars in root have different classes of one name.
func (l *layout) haveConflict(jars []string) (bool, error) {
	sums := map[string]uint32{}
	for _, jar := range jars {
		entries, err := entriesOf(filepath.Join(l.dir, l.root, jar))
		if err != nil {
			return false, fmt.Errorf("%.200q: %w", jar, err)
		}

		for name, sum := range entries {
			other, known := sums[name]
			if known && other != sum && path.Ext(name) == ".class" && path.Base(name) != "module-info.class" {
				return true, nil
			}
			sums[name] = sum
		}
	}
	return false, nil
}

func (l *layout) classesIn(part string, found []Scanned) (classes []Scanned, _ error) {
	for _, jar := range l.parts[part] {
		entries, err := entriesOf(filepath.Join(l.dir, jar))
		if err != nil {
			return nil, fmt.Errorf("%.200q: %w", jar, err)
		}
		for _, class := range found {
			if _, has := entries[strings.ReplaceAll(class.Name, ".", "/")+".class"]; has {
				classes = append(classes, class)
			}
		}
	}
	return classes, nil
}

// entriesOf returns the checksum of each file of a jar.
func entriesOf(jar string) (map[string]uint32, error) {
	archive, err := zip.OpenReader(jar)
	if err != nil {
		return nil, err
	}
	defer archive.Close()

	entries := map[string]uint32{}
	for _, entry := range archive.File {
		entries[entry.Name] = entry.CRC32
	}
	return entries, nil
}

func severalError(plugins []string) error {
	if len(plugins) < 2 {
		return nil
	}
	return fmt.Errorf("it holds several plug-ins (%.500s), and each needs its own libraries. "+
		"Name them one by one, as in gregor connect install DIRECTORY/*. If they are one plug-in, add --name", strings.Join(plugins, ", "))
}
