// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"gregor/internal/cli/command"
	"gregor/internal/testing/assert"
)

// writeTree makes files in a directory. A content that begins with "-> " makes a link.
func writeTree(t *testing.T, dir string, files map[string]string) {
	for name, content := range files {
		path := filepath.Join(dir, name)
		assert.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		if target, isLink := strings.CutPrefix(content, "-> "); isLink {
			assert.NoError(t, os.Symlink(target, path))
		} else {
			assert.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		}
	}
}

func TestFilesAndDirectories(t *testing.T) {
	type tree = map[string]string
	topic := func(name string) string { return "# A comment.\ntopics:\n  - name: " + name + "\n" }
	utf16 := assert.Must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(topic("b")))

	for name, c := range map[string]struct {
		files       tree
		paths, want string
	}{
		"several flags": {tree{"a": topic("a"), "b": topic("b")}, "b - a", "b b:3, in standard input:3, a a:3"},
		"a tree": {
			tree{"d/a.yaml": topic("a"), "d/e/b.YML": topic("b"), "d/f.json": `{"topics": [{"name": "c"}]}`, "d/README.md": "text"},
			"d", "a d/a.yaml:3, b d/e/b.YML:3, c d/f.json:1",
		},
		"from Windows": {
			tree{"d/a.yaml": "\ufeff" + strings.ReplaceAll(topic("a"), "\n", "\r\n"), "d/b.yaml": utf16}, "d", "a d/a.yaml:3, b d/b.yaml:3",
		},
		"a ConfigMap": {
			tree{"d/..1/a.yaml": topic("a"), "d/..1/e/b.yaml": topic("b"), "d/a.yaml": "-> ..1/a.yaml", "d/e": "-> ..1/e"},
			"d", "a d/a.yaml:3, b d/e/b.yaml:3",
		},
		"a cycle":           {tree{"d/a.yaml": topic("a"), "d/e": "-> ."}, "d", "a d/a.yaml:3"},
		"a file twice":      {tree{"d/a.yaml": topic("a")}, "d/a.yaml d ./d - -", "a d/a.yaml:3, in standard input:3"},
		"another extension": {tree{"d/a.yaml": topic("a"), "d/b.yaml.txt": ""}, "d", "a d/a.yaml:3, warning: d/b.yaml.txt is not read"},
		"passwords": {
			tree{"d/a.yaml": "{}", "d/e/b.yaml": "users: [{name: b, passwordFile: p}]", "d/e/p": "right", "d/p": "wrong"},
			"d", "User:b right",
		},

		"no such file":    {nil, "d", "error: stat d"},
		"no files":        {tree{"d/a.txt": ""}, "d", "error: d has no file"},
		"an empty file":   {tree{"d/a.yaml": topic("a"), "d/b.yaml": ""}, "d", "error: d/b.yaml: the file is empty"},
		"a broken link":   {tree{"d/a.yaml": topic("a"), "d/e": "-> gone"}, "d", "error: stat d/e"},
		"no YAML":         {tree{"a": topic("a"), "b": topic("b") + "\tx"}, "a b", "error: b, line 4: this is not valid YAML"},
		"declared twice":  {tree{"a": topic("a"), "b": topic("a")}, "a b", "error: b, line 3: topic a is already declared in a, line 3"},
		"a key twice":     {tree{"a": topic("a"), "b": topic("b") + "    name: c"}, "a b", "error: b, line 4: name is already given in line 3"},
		"empty password":  {tree{"a": "users: [{name: a, passwordFile: p}]", "p": "\n"}, "a", "error: a, line 1: passwordFile: it is empty"},
		"a long password": {tree{"a": "users: [{name: a, passwordFile: p}]", "p": strings.Repeat("x", 5000)}, "a", "error: longer than"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			writeTree(t, ".", c.files)
			var warnings strings.Builder
			a := &applier{paths: strings.Fields(c.paths)}
			a.Env = &command.Env{In: strings.NewReader(topic("in")), Err: &warnings}

			if err := a.load(); err != nil {
				assert.Result(t, "declarations", "", a.refusal(err), c.want)
				return
			}

			var got []string
			for _, declared := range a.file.Topics {
				file, line := a.file.Sources.Locate(declared.Line)
				got = append(got, fmt.Sprintf("%s %s:%d", declared.Name, file, line))
			}
			for user, password := range a.passwords {
				got = append(got, user+" "+password)
			}
			if warning, _, found := strings.Cut(warnings.String(), ","); found {
				got = append(got, warning)
			}
			assert.Equal(t, "declarations", strings.Join(got, ", "), c.want)
		})
	}
}
