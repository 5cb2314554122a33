// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
)

// HomeName is the folder in one of Kafka's directories that has Gregor's data. A broker of Kafka
// refuses to start beside a folder whose name is not that of a partition.
const HomeName = "gregor.data"

// The other names of a home, and the files that a takeover puts into it.
const (
	stagedName = "gregor.new"
	undoneName = "gregor.undone"

	originName   = "gregor-takeover"
	pendingName  = "gregor-takeover-pending"
	baselineName = "gregor-takeover-metadata"

	lockName = ".lock"
)

// finishedVersion is in meta.properties once Kafka's files are given up. Kafka and programs without
// takeovers refuse that version, and would otherwise take the directory for an empty one.
const finishedVersion = "version=5\n"

// directory is what one path of a node holds.
type directory struct {
	path   string
	source source

	isFormatted, isFinished     bool
	hasHome, isStaged, isUndone bool
}

func (d directory) home() string { return filepath.Join(d.path, HomeName) }

func exists(fsys vfs.FS, elements ...string) bool {
	_, err := fsys.Stat(filepath.Join(elements...))
	return err == nil
}

func survey(fsys vfs.FS, paths []string) (dirs []directory) {
	for _, path := range paths {
		properties, err := vfs.ReadFile(fsys, filepath.Join(path, metaProperties))
		dirs = append(dirs, directory{
			path: path, source: recognize(fsys, path),
			isFormatted: !errors.Is(err, fs.ErrNotExist), isFinished: bytes.HasPrefix(properties, []byte(finishedVersion)),
			hasHome: exists(fsys, path, HomeName), isStaged: exists(fsys, path, stagedName),
			isUndone: exists(fsys, path, undoneName) && !HasGuard(fsys, path),
		})
	}
	return dirs
}

func hasHome(d directory) bool    { return d.hasHome }
func isKafkas(d directory) bool   { return d.source != "" }
func isUndone(d directory) bool   { return d.isUndone }
func isFinished(d directory) bool { return d.isFinished }

// Paths returns the directories of a node, as its settings name them.
func Paths(b *config.Broker) (paths []string) {
	if b.IsBroker {
		paths = slices.Clone(b.LogDirs)
	}
	if !slices.Contains(paths, b.MetadataLogDir) {
		paths = append(paths, b.MetadataLogDir)
	}
	return paths
}

// Home returns the directory that has Gregor's files: the home of a directory that was taken over, or else dir itself.
func Home(fsys vfs.FS, dir string) string {
	if exists(fsys, dir, HomeName) {
		return filepath.Join(dir, HomeName)
	}
	return dir
}

// Concerns tells whether one of the directories is Kafka's, or was taken over. Only a node may format such directories.
func Concerns(fsys vfs.FS, paths []string) bool {
	return slices.ContainsFunc(survey(fsys, paths), func(d directory) bool { return isKafkas(d) || d.hasHome })
}

// origin is in each home, and says what was there before.
type origin struct {
	// Directories are all paths of the node.
	Directories []string `json:"directories"`
	// Logs is the number of Kafka's logs in this directory.
	Logs int `json:"logs"`
	// Others are the other nodes of Kafka's cluster.
	Others []int32 `json:"others,omitempty"`
}

func writeJSON[T origin | Pending](fsys vfs.FS, path string, value T) error {
	content, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, path, content)
}

// readJSON returns nil if there is no such file.
func readJSON[T origin | Pending](fsys vfs.FS, path string) (*T, error) {
	content, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	value := new(T)
	if err := json.Unmarshal(content, value); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return value, nil
}

// locks are held on Kafka's directories, so that Kafka cannot start.
type locks struct {
	fs   vfs.FS
	held []io.Closer
	// created are the lock files that did not exist before. Kafka removes its file when it stops cleanly.
	created []string
}

func (l *locks) take(dir string) error {
	path := filepath.Join(dir, lockName)
	existed := exists(l.fs, path)
	lock, err := l.fs.Lock(path)
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("Kafka or Gregor is running on %s; stop it first: %w", dir, err) //nolint:staticcheck // It begins with a name.
	}
	if err != nil {
		return withOwnerAdvice(err)
	}

	l.held = append(l.held, lock)
	if !existed {
		l.created = append(l.created, path)
		giveToKafkasUser(l.fs, path)
	}
	return nil
}

func (l *locks) release() {
	for _, path := range l.created {
		_ = l.fs.Remove(path) // An empty lock file disturbs nobody.
	}
	for _, lock := range l.held {
		_ = lock.Close()
	}
	l.held, l.created = nil, nil
}

func withOwnerAdvice(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run Gregor as the user who owns Kafka's files", err)
	}
	return err
}
