// SPDX-License-Identifier: Apache-2.0

package overlay

import (
	"encoding/json"
	"os"
	"testing"
	"testing/fstest"

	"gregor/internal/testing/assert"
)

func TestEditsOfOneFileAddUp(t *testing.T) {
	root := fstest.MapFS{"p/a.go": {Data: []byte("package p\n\nconst a, b = 1, 2\n")}}
	files := Files{}
	assert.NoError(t, files.Apply(root, "p/a.go", "1", "3"))
	assert.NoError(t, files.Apply(root, "p/a.go", "2", "4"))
	if err := files.Apply(root, "p/a.go", "const", "("); err == nil {
		t.Error("an edit that breaks the syntax was applied")
	}

	var written struct{ Replace map[string]string }
	path := assert.Must(files.Write(t.TempDir()))
	assert.NoError(t, json.Unmarshal(assert.Must(os.ReadFile(path)), &written))
	got := assert.Must(os.ReadFile(written.Replace["p/a.go"]))
	assert.Equal(t, "the edited file", string(got), "package p\n\nconst a, b = 3, 4\n")
}
