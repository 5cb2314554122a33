// SPDX-License-Identifier: Apache-2.0

package install

import (
	"archive/zip"
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// release/java/update makes these files.
//
//go:embed embedded
var embedded embed.FS

// Embedded returns the built-in lists of jars as NAME.txt, and Gregor's own Java classes below NAME/.
func Embedded() fs.FS {
	files, _ := fs.Sub(embedded, "embedded") // It fails only for an invalid path.
	return files
}

// List has the jars of Kafka's worker or of a short name.
type List struct {
	Version, License string
	jars             []artifact
}

// ReadList parses NAME.txt: a line with the version, one with the licence, and for each jar its sum, size and path.
func ReadList(files fs.FS, name string) (List, error) {
	text, err := fs.ReadFile(files, name+".txt")
	if err != nil {
		return List{}, err
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if len(lines) < 3 {
		return List{}, fmt.Errorf("the list of %s has no jars", name)
	}

	list := List{Version: strings.TrimSpace(lines[0]), License: strings.TrimSpace(lines[1])}
	for _, line := range lines[2:] {
		var jar artifact
		if _, err := fmt.Sscan(line, &jar.sum, &jar.size, &jar.path); err != nil {
			return List{}, fmt.Errorf("the list of %s: %w", name, err)
		}
		list.jars = append(list.jars, jar)
	}
	return list, nil
}

// Size returns the bytes that an installation downloads.
func (l List) Size() (size int64) {
	for _, jar := range l.jars {
		size += jar.size
	}
	return size
}

// sums returns the files as a manifest has them.
func (l List) sums() map[string]string {
	sums := map[string]string{}
	for _, jar := range l.jars {
		sums[path.Base(jar.path)] = jar.sum
	}
	return sums
}

// packClasses writes the classes below a folder of files as a jar.
func packClasses(files fs.FS, folder, jar string) error {
	classes := map[string][]byte{}
	err := fs.WalkDir(files, folder, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		classes[strings.TrimPrefix(name, folder+"/")], err = fs.ReadFile(files, name)
		return err
	})
	if err != nil {
		return err
	}
	return writeJar(jar, classes)
}

// writeJar uses neither times nor compression, so that the jar has the same sum on every node.
func writeJar(jar string, entries map[string][]byte) error {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		entry, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		if err != nil {
			return err
		}
		if _, err := entry.Write(entries[name]); err != nil {
			return err
		}
	}

	if err := archive.Close(); err != nil {
		return err
	}
	return os.WriteFile(jar, packed.Bytes(), 0o644)
}
