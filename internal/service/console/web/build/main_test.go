// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// readDist decompresses, because compressed bytes differ between versions of Go.
func readDist(name string) ([]byte, error) {
	content, err := os.ReadFile(filepath.Join("../dist", name))
	if err != nil || filepath.Ext(name) != ".gz" {
		return content, err
	}
	z, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
}

func TestDist(t *testing.T) {
	files, err := build("..")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := readDist(name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("dist/%s differs from its sources: run make console", name)
		}
	}
	if found, _ := os.ReadDir("../dist"); len(found) != len(files) {
		t.Errorf("dist has %d files, the build %d: run make console", len(found), len(files))
	}
}
