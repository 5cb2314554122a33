// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"debug/elf"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// debian collects files from unpacked packages. The image gets single programs with their libraries, not whole packages.
type debian struct {
	dir   string
	files []file
}

func debianFiles(dir string) ([]file, error) {
	d := &debian{dir: dir}
	for name, from := range map[string]string{"bin/bash": "bin/bash", "bin/busybox": "bin/busybox", "bin/nc": "bin/nc.openbsd"} {
		if err := d.addProgram(name, from); err != nil {
			return nil, err
		}
	}

	// Scanners for vulnerabilities read the system's name and status.d.
	documents := map[string]string{
		"etc/ssl/certs/ca-certificates.crt": "ca-certificates/usr/share/ca-certificates/mozilla/*.crt",
		"etc/os-release":                    "base-files/usr/lib/os-release",
	}
	for _, license := range []string{"GPL-2", "GPL-3", "LGPL-2.1", "MPL-2.0"} {
		documents["usr/share/common-licenses/"+license] = "base-files/usr/share/common-licenses/" + license
	}
	packages, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, p := range packages {
		copyright := "usr/share/doc/" + p.Name() + "/copyright"
		documents[copyright] = p.Name() + "/" + copyright
		documents["var/lib/dpkg/status.d/"+p.Name()] = p.Name() + "/DEBIAN/control"
	}

	for name, pattern := range documents {
		content, err := d.read(pattern)
		if err != nil {
			return nil, err
		}
		d.files = append(d.files, file{name: name, mode: 0o644, content: content})
	}
	return d.files, nil
}

// read joins the files of the first pattern that matches any.
func (d *debian) read(patterns ...string) ([]byte, error) {
	for _, pattern := range patterns {
		paths, err := filepath.Glob(filepath.Join(d.dir, pattern))
		if err != nil {
			return nil, err
		}

		var joined []byte
		for _, p := range paths {
			content, err := os.ReadFile(p)
			if err != nil {
				return nil, err
			}
			joined = append(joined, content...)
		}
		if joined != nil {
			return joined, nil
		}
	}
	return nil, fmt.Errorf("no package has %s; release/images lists them", patterns[0])
}

// addProgram adds a program or a library, and all that it needs to run.
func (d *debian) addProgram(name, from string) error {
	if slices.ContainsFunc(d.files, func(f file) bool { return f.name == name }) {
		return nil
	}

	content, err := d.read("*/"+from, "*/usr/"+from)
	if err != nil {
		return err
	}
	d.files = append(d.files, file{name: name, mode: 0o755, content: content})

	needed, err := librariesOf(content)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	for _, library := range needed {
		if err := d.addProgram(library, "lib/*-linux-gnu/"+path.Base(library)); err != nil {
			return err
		}
	}
	return nil
}

// librariesOf returns the paths at which a program finds its libraries and its loader.
func librariesOf(content []byte) ([]string, error) {
	program, err := elf.NewFile(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	names, err := program.ImportedLibraries()
	if err != nil {
		return nil, err
	}

	var paths []string
	for _, name := range names {
		paths = append(paths, "lib/"+name)
	}
	for _, segment := range program.Progs {
		if segment.Type == elf.PT_INTERP {
			loader, err := io.ReadAll(segment.Open())
			return append(paths, strings.Trim(string(loader), "/\x00")), err
		}
	}
	return paths, nil
}
