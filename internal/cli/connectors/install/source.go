// SPDX-License-Identifier: Apache-2.0

package install

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/service/connect/plugindir"
)

type sourceKind int

const (
	fromShortName sourceKind = iota
	fromCoordinates
	fromFile
	fromDir
)

// source is where the files of a plug-in come from.
type source struct {
	kind     sourceKind
	label    string // is for messages and the manifest
	name     string // is the default name of the plug-in
	version  string
	path     string            // is in the repository for coordinates, and otherwise on this machine
	sum      string            // is the SHA-256 sum that the user expects
	required []plugindir.Class // must load, for a short name
}

// hasDependencies tells whether the source is GROUP:ARTIFACT:VERSION. With a type or a sum, the user means one file.
func (s source) hasDependencies() bool {
	return s.kind == fromCoordinates && strings.Count(s.label, ":") == 2 && s.sum == ""
}

// parseSource prefers a short name to a file of the same name, which can be given as ./NAME.
func parseSource(argument string) (source, error) {
	var names []string
	for _, short := range plugindir.ShortNames() {
		if short.Name == argument {
			return source{kind: fromShortName, label: argument, name: argument, required: short.Classes}, nil
		}
		names = append(names, short.Name)
	}

	info, err := os.Stat(argument)
	switch {
	case err == nil:
		return localSource(argument, info)
	case errors.Is(err, fs.ErrPermission):
		return source{}, err
	case strings.Contains(argument, "://"):
		return source{}, errors.New("a URL cannot be installed. Download the archive, and name the file")
	case strings.Contains(argument, ":") && !strings.ContainsAny(argument, `/\`):
		return parseCoordinates(argument)
	}

	if short, ok := plugindir.ShortNameOf(argument); ok {
		return source{}, fmt.Errorf("%s is a class. Run gregor connect install %s", argument, short)
	}
	return source{}, fmt.Errorf("there is no file and no short name %.200q. Give one of %s, or GROUP:ARTIFACT:VERSION, or a downloaded archive",
		argument, strings.Join(names, ", "))
}

func localSource(argument string, info fs.FileInfo) (source, error) {
	absolute, err := filepath.Abs(argument)
	if err != nil {
		return source{}, err
	}

	s := source{kind: fromFile, label: filepath.Base(absolute), path: absolute}
	if info.IsDir() {
		s.kind = fromDir
	} else if !info.Mode().IsRegular() {
		return source{}, fmt.Errorf("%s is not a plain file. Save the archive, and name that file", argument)
	}

	// The name has no version, so that a newer archive replaces the older one.
	s.name = regexp.MustCompile(`(?i)([-_]v?\d+\.\d.*|( \(\d+\))?\.(zip|jar|tgz|tar|tar\.gz))$`).ReplaceAllString(s.label, "")
	return s, nil
}

// parseCoordinates reads the form that Maven's dependency:get takes.
func parseCoordinates(argument string) (source, error) {
	parts := strings.Split(argument, ":")
	if len(parts) < 3 || len(parts) > 5 || slices.ContainsFunc(parts, func(part string) bool { return !isName(part) }) {
		return source{}, fmt.Errorf("%.200q: expected GROUP:ARTIFACT:VERSION, or GROUP:ARTIFACT:VERSION:TYPE:CLASSIFIER", argument)
	}

	parts = append(parts, "", "")
	s := source{kind: fromCoordinates, label: argument, name: parts[1], version: parts[2]}
	file := strings.TrimSuffix(s.name+"-"+s.version+"-"+parts[4], "-") + "." + cmp.Or(parts[3], "jar")
	s.path = path.Join(strings.ReplaceAll(parts[0], ".", "/"), s.name, s.version, file)
	return s, nil
}

// isName tells whether text is safe as one element of a path.
func isName(text string) bool {
	return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._+-]{0,127}$`).MatchString(text)
}
