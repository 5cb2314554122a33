// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

// javaFile returns what Kafka 4.4's OffsetStorageWriter and FileOffsetBackingStore wrote for three made-up
// positions of connector c, one of them deleted.
func javaFile(t testing.TB) []byte {
	data, err := os.ReadFile("testdata/java.offsets")
	assert.NoError(t, err)
	return data
}

func fileWith(t *testing.T, content string) *File {
	f := &File{Path: filepath.Join(t.TempDir(), "offsets")}
	assert.NoError(t, os.WriteFile(f.Path, []byte(content), 0o600))
	t.Cleanup(f.Close)
	return f
}

func commit(t *testing.T, f *File, partition map[string]any) {
	view, err := Load(t.Context(), f, "c")
	assert.NoError(t, err)
	changes := Changes{}
	assert.NoError(t, view.Stage(changes, connect.Position{Partition: partition, Offset: map[string]any{"position": 20}}))
	assert.NoError(t, view.Commit(t.Context(), changes))
}

func TestTakeOverJavasFile(t *testing.T) {
	f := fileWith(t, string(javaFile(t)))
	commit(t, f, map[string]any{"filename": "é<.log"})
	if _, err := (&File{Path: f.Path}).Read(t.Context(), "c"); err == nil {
		t.Error("a second worker could use the file")
	}
	view, err := Load(t.Context(), &File{Path: f.Path, ReadOnly: true}, "c")
	assert.NoError(t, err)
	const want = "[{map[filename:é<.log] map[position:20]} {map[db:d protocol:1 server:s table:t] map[id:9007199254740993]}] <nil>"
	if got := fmt.Sprint(view.Positions()); got != want {
		t.Error(got)
	}
	for ours, javas := range view.spellings {
		if ours != javas[0] {
			t.Errorf("a new key would be %s, where Java writes %s", ours, javas)
		}
	}
	if saved, _ := os.ReadFile(f.Path + ".java"); !bytes.Equal(saved, javaFile(t)) {
		t.Error("Java's file was not saved")
	}
}

func TestKeysKeepTheirBytes(t *testing.T) {
	const key = `{"key":["c", {"b":1,"a":2}],`
	f := fileWith(t, "\ufeff"+key+`"value":{"position":1}}`+"\r\n\r\n")
	commit(t, f, map[string]any{"a": 2, "b": int32(1)})
	if got, _ := os.ReadFile(f.Path); string(got) != key+`"value":{"position":20}}`+"\n" {
		t.Errorf("%s", got)
	}
}

func TestDamagedFilesAreRefused(t *testing.T) {
	data := javaFile(t)
	for n := range data {
		if _, err := parseJava(data[:n]); err == nil {
			t.Errorf("accepted the first %d bytes", n)
		}
	}
	if _, err := fileWith(t, "\n{}").Read(t.Context(), "c"); !strings.Contains(fmt.Sprint(err), "line 2") {
		t.Error(err)
	}
}
