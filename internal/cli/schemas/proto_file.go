// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/schema"
)

// protoImport has the imported name as its group. It also matches comments and strings, to skip what only looks like an import.
var protoImport = lazyregexp.New(`//.*|/\*(?s:.*?)\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\bimport\s*(?:public|weak)?\s*["']([^"']+)["']`)

// ReadProto compiles a .proto file with its imports, without a registry. If there are no directories
// for imports, it uses the file's directory and the current one.
func (c *RegistryConnection) ReadProto(file string, importDirs []string) (*schema.Schema, error) {
	if len(importDirs) == 0 {
		importDirs = []string{filepath.Dir(file), "."}
	}
	src, err := c.readProtoSource(file, importDirs)
	if err != nil {
		return nil, err
	}

	var importErr error // Parse would describe a file as a version of a subject.
	parsed, err := schema.Parse(src, func(ref schema.Reference) (imported schema.Source, _ error) {
		imported, importErr = c.readProtoSource(ref.Subject, importDirs)
		return imported, importErr
	})
	if importErr != nil {
		return nil, importErr
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return parsed, nil
}

// readProtoSource returns a source whose references have the paths of the imported files as their subjects.
func (c *RegistryConnection) readProtoSource(file string, importDirs []string) (schema.Source, error) {
	text, err := c.readText(file)
	if err != nil {
		return schema.Source{}, err
	}

	src := schema.Source{Format: schema.Protobuf, Text: string(text)}
	for _, match := range protoImport().FindAllStringSubmatch(src.Text, -1) {
		name := match[1]
		if name == "" {
			continue
		}
		if path := findImport(name, importDirs); path != "" {
			src.References = append(src.References, schema.Reference{Name: name, Subject: path})
		} else if !isBuiltInImport(name) {
			return src, fmt.Errorf("%s imports %q, which is not in %s; name the directory of the imports with --proto-path",
				file, name, strings.Join(importDirs, " or "))
		}
	}
	return src, nil
}

func findImport(name string, dirs []string) string {
	for _, dir := range dirs {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			return path
		}
	}
	return ""
}

func isBuiltInImport(name string) bool {
	_, err := schema.Parse(schema.Source{Format: schema.Protobuf, Text: fmt.Sprintf(`syntax = "proto3"; import %q;`, name)}, nil)
	return err == nil
}
