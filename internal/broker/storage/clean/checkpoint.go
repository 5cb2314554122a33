// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
)

// CheckpointName is the file in each log directory that holds, for every
// compacted log, the first offset that is still dirty:
//
//	0                        version
//	2                        number of lines that follow
//	__consumer_offsets 7 42  topic, partition, offset
//	orders 0 1000
const CheckpointName = "cleaner-offset-checkpoint"

func parseCheckpoint(b []byte) (map[storage.Name]int64, error) {
	lines := strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")
	if len(lines) < 2 || strings.TrimSpace(lines[0]) != "0" {
		return nil, errors.New("clean: checkpoint is not of version 0")
	}
	if n, err := strconv.Atoi(strings.TrimSpace(lines[1])); err != nil || n != len(lines)-2 {
		return nil, fmt.Errorf("clean: checkpoint counts %q lines and has %d", lines[1], len(lines)-2)
	}
	points := make(map[storage.Name]int64, len(lines)-2)
	for _, line := range lines[2:] {
		f := strings.Fields(line)
		if len(f) != 3 {
			return nil, fmt.Errorf("clean: checkpoint line %q", line)
		}
		p, perr := strconv.ParseInt(f[1], 10, 32)
		o, oerr := strconv.ParseInt(f[2], 10, 64)
		if perr != nil || oerr != nil || p < 0 || o < 0 {
			return nil, fmt.Errorf("clean: checkpoint line %q", line)
		}
		points[storage.Name{Topic: f[0], Partition: int32(p)}] = o
	}
	return points, nil
}

func formatCheckpoint(points map[storage.Name]int64) []byte {
	names := slices.SortedFunc(maps.Keys(points), func(a, b storage.Name) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	var b bytes.Buffer
	fmt.Fprintf(&b, "0\n%d\n", len(names))
	for _, n := range names {
		fmt.Fprintf(&b, "%s %d %d\n", n.Topic, n.Partition, points[n])
	}
	return b.Bytes()
}

// checkpoints are the files of all directories, kept in memory.
type checkpoints struct {
	fs   vfs.FS
	mu   sync.Mutex // guards dirs, and is never held during I/O
	dirs map[string]*checkpointFile
}

// checkpointFile is the file of one directory. It has its own lock, so that a stalled disk delays no other. The lock is a
// channel, not a mutex: it is held while the file is written and synced, which a simulation may make take time.
type checkpointFile struct {
	lock   chan struct{}          // capacity 1, full while held
	points map[storage.Name]int64 // nil until the file is read
}

func newCheckpoints(fsys vfs.FS) *checkpoints {
	return &checkpoints{fs: fsys, dirs: map[string]*checkpointFile{}}
}

// lock returns the file of a directory, locked.
func (c *checkpoints) lock(dir string) *checkpointFile {
	c.mu.Lock()
	f := c.dirs[dir]
	if f == nil {
		f = &checkpointFile{lock: make(chan struct{}, 1)}
		c.dirs[dir] = f
	}
	c.mu.Unlock()

	f.lock <- struct{}{}
	return f
}

func (f *checkpointFile) unlock() { <-f.lock }

// get returns a log's offset, -1 when there is none. damaged says why a file
// could not be read; it is said once, and then all below counts as dirty:
// cleaning it again costs time only.
func (c *checkpoints) get(dir string, n storage.Name) (offset int64, damaged error) {
	f := c.lock(dir)
	defer f.unlock()
	points, damaged := f.load(c.fs, dir)
	if o, ok := points[n]; ok {
		return o, damaged
	}
	return -1, damaged
}

// edit changes a directory's offsets and writes the file if change says that
// it changed them.
//
// A file that cannot be replaced, as on a full disk, is removed. After a restart, its outdated offsets could make records count
// as compacted that are not. Without the file, the logs are only cleaned again.
func (c *checkpoints) edit(dir string, change func(points map[storage.Name]int64) bool) error {
	f := c.lock(dir)
	defer f.unlock()
	points, _ := f.load(c.fs, dir)
	if !change(points) {
		return nil
	}

	path := filepath.Join(dir, CheckpointName)
	err := vfs.WriteFileAtomic(c.fs, path, formatCheckpoint(points))
	if err != nil && c.fs.Remove(path) == nil {
		_ = c.fs.SyncDir(dir) // The caller gets the first error.
	}
	return err
}

func (c *checkpoints) set(dir string, n storage.Name, offset int64) error {
	return c.edit(dir, func(points map[storage.Name]int64) bool {
		old, ok := points[n]
		points[n] = offset
		return !ok || old != offset
	})
}

func (c *checkpoints) remove(dir string, n storage.Name) error {
	return c.edit(dir, func(points map[storage.Name]int64) bool {
		_, ok := points[n]
		delete(points, n)
		return ok
	})
}

func (f *checkpointFile) load(fsys vfs.FS, dir string) (points map[storage.Name]int64, damaged error) {
	if f.points != nil {
		return f.points, nil
	}
	b, err := vfs.ReadFile(fsys, filepath.Join(dir, CheckpointName))
	if err == nil {
		points, err = parseCheckpoint(b)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if points == nil {
		points = map[storage.Name]int64{}
	}
	f.points = points
	return points, err
}
