// SPDX-License-Identifier: Apache-2.0

// Package backslash finds the backslashes that a properties file drops. The format reads \d as d, so
// a regular expression or a Windows path stays valid and means something else.
package backslash

import (
	"fmt"
	"os"
	"strings"

	"gregor/internal/base/textfile"
	"gregor/internal/config"
)

// escapable has the characters before which a backslash has a purpose, or is customary.
const escapable = "tnrfu\\=:#! \t\f\"'"

const maxFileBytes = 16 << 20

// Warnings names the properties of a file that lose a backslash. It shows no value, which may be a secret.
// Errors are left to the code that loads the file, and so is a pipe, which can be read only once.
func Warnings(path string) (warnings []string) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxFileBytes {
		return nil
	}
	data, _ := os.ReadFile(path)
	for _, a := range affected(data) {
		warnings = append(warnings, fmt.Sprintf("%s:%d: %s loses a backslash, because a properties file drops single backslashes; "+
			"double each backslash in a pattern or a path", path, a.Line, a.Key))
	}
	return warnings
}

func affected(data []byte) (found []config.Assignment) {
	text, err := textfile.Decode(data)
	if err != nil || strings.HasPrefix(strings.TrimSpace(string(text)), "{") { // A connector's file may be JSON.
		return nil
	}

	assignments, _ := config.ParseProperties(data)
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n")
	for _, a := range assignments {
		if a.Value != "" && dropsBackslash(lines[a.Line-1:]) {
			found = append(found, a)
		}
	}
	return found
}

// dropsBackslash looks at the first line and its continuation lines.
func dropsBackslash(lines []string) bool {
	for _, line := range lines {
		isEscaped := false
		for _, c := range line {
			if isEscaped && !strings.ContainsRune(escapable, c) {
				return true
			}
			isEscaped = !isEscaped && c == '\\'
		}
		if !isEscaped {
			break
		}
	}
	return false
}
