// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"gregor/internal/base/textfile"
	"gregor/internal/base/vfs"
	"gregor/internal/service/connect/position"
)

// File is the store of a standalone worker (docs/formats/connect-offsets.md). It is read at its first use,
// and locked against other workers from then on.
type File struct {
	Path     string
	ReadOnly bool // take no lock and write nothing

	mu    sync.Mutex
	lock  io.Closer
	index index
	java  []byte // a Java worker's file, which the first write saves
}

// Read implements Store.
func (f *File) Read(_ context.Context, connector string) ([]Entry, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.load(); err != nil {
		return nil, fmt.Errorf("offsets file %s: %w", f.Path, err)
	}
	return f.index.entries(connector), nil
}

// Write implements Store.
func (f *File) Write(_ context.Context, entries []Entry) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.load()
	if err == nil && !f.ReadOnly {
		err = f.save(entries)
	}
	if err != nil {
		f.index = nil
		return fmt.Errorf("offsets file %s: %w", f.Path, err)
	}
	return nil
}

// Close releases the lock.
func (f *File) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lock != nil {
		_ = f.lock.Close()
	}
	f.lock, f.index = nil, nil
}

func (f *File) load() error {
	if f.index != nil {
		return nil
	}
	if err := f.acquire(); err != nil {
		return err
	}
	data, err := os.ReadFile(f.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parse := parseLines
	if bytes.HasPrefix(data, []byte(javaMagic)) {
		parse, f.java = parseJava, data
	}
	entries, err := parse(data)
	if err != nil {
		return err
	}
	f.index = index{}
	for _, e := range entries {
		f.index.put(e, 0)
	}
	return nil
}

// FilesOf returns the files that a File with this path and its SeenTopics keep.
func FilesOf(path string) []string {
	seen := SeenTopicsBeside(path).path
	return []string{path, path + ".tmp", path + ".lock", path + ".java", seen, seen + ".tmp", seen + ".lock"}
}

func (f *File) acquire() error {
	if f.lock != nil || f.ReadOnly {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o750); err != nil {
		return err
	}
	lock, err := vfs.OS().Lock(f.Path + ".lock")
	if err != nil {
		return fmt.Errorf("cannot lock it (each worker needs a file of its own): %w", err)
	}
	f.lock = lock
	return nil
}

func (f *File) save(entries []Entry) error {
	if f.java != nil {
		if err := vfs.WriteFileAtomic(vfs.OS(), f.Path+".java", f.java); err != nil {
			return err
		}
		f.java = nil
	}
	for _, e := range entries {
		f.index.put(e, 0)
	}
	var data []byte
	for _, connector := range slices.Sorted(maps.Keys(f.index)) {
		for _, e := range f.index.entries(connector) {
			data = fmt.Appendf(data, `{"key":%s,"value":%s}`+"\n", e.Key, e.Value)
		}
	}
	return vfs.WriteFileAtomic(vfs.OS(), f.Path, data)
}

func parseLines(data []byte) ([]Entry, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	var entries []Entry
	for i, text := range bytes.Split(data, []byte("\n")) {
		if len(bytes.TrimSpace(text)) == 0 {
			continue
		}
		var line struct{ Key, Value json.RawMessage }
		if err = json.Unmarshal(text, &line); err == nil {
			_, _, err = position.DecodeKey(line.Key)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		if string(line.Value) == "null" {
			line.Value = nil
		}
		entries = append(entries, Entry{line.Key, line.Value})
	}
	return entries, nil
}
