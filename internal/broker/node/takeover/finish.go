// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
)

// Held is the disk space of Kafka's files in one directory.
type Held struct {
	Dir string
	// Bytes is the size of all files. Unshared is that of the files which Gregor does not use, and which finishing frees.
	Bytes, Unshared int64
}

// Held measures Kafka's files in the directories that still have some. It reads the disks.
func (t *Takeover) Held() []Held { return measure(t.cfg.FS, t.dirs) }

// KeepsKafkasFiles tells whether the takeover of a log directory is unfinished. It never waits for a disk, so only a
// later call learns that another process has finished the takeover.
func (t *Takeover) KeepsKafkasFiles(path string) bool {
	i := slices.IndexFunc(t.dirs, func(d directory) bool { return d.home() == path && isKafkas(d) && !d.isFinished })
	if i < 0 || t.wasFinished.Load() {
		return false
	}

	if t.isLooking.CompareAndSwap(false, true) {
		go func() {
			defer t.isLooking.Store(false)
			properties, _ := vfs.ReadFile(t.cfg.FS, filepath.Join(t.dirs[i].path, metaProperties)) // The node reports a disk that fails.
			t.wasFinished.Store(strings.HasPrefix(string(properties), finishedVersion))
		}()
	}
	return true
}

func measure(fsys vfs.FS, dirs []directory) (all []Held) {
	for _, d := range dirs {
		h := Held{Dir: d.path}
		pending := kafkasEntries(fsys, d)
		if len(pending) == 0 {
			continue
		}

		for ; len(pending) > 0; pending = pending[1:] {
			info, err := fsys.Stat(pending[0])
			switch {
			case err != nil: // The takeover is being finished.
			case info.IsDir():
				entries, _ := fsys.List(pending[0])
				for _, e := range entries {
					pending = append(pending, filepath.Join(pending[0], e.Name()))
				}
			case vfs.IsLinked(info):
				h.Bytes += info.Size()
			case !strings.HasSuffix(info.Name(), "index") || info.Size() < sparseIndexBytes:
				h.Bytes, h.Unshared = h.Bytes+info.Size(), h.Unshared+info.Size()
			}
		}
		all = append(all, h)
	}
	return all
}

// sparseIndexBytes is just below the size of the indexes that a killed Kafka leaves, which take almost no space.
const sparseIndexBytes = 10<<20 - 12

// kafkasEntries returns the paths that finishing deletes. Whatever else is in the directory stays, such as the logs that
// Kafka has set aside as strays. A directory without a home has none, because its logs are Gregor's own.
func kafkasEntries(fsys vfs.FS, d directory) (paths []string) {
	if !exists(fsys, d.home()) {
		return nil
	}

	entries, _ := fsys.List(d.path) // The node reports a directory that fails.
	for _, e := range entries {
		name := e.Name()
		isLog := e.IsDir() && (logName().MatchString(name) || strings.HasSuffix(name, "-delete")) && hasLogFiles(fsys, d.path, name)
		if isLog || strings.HasSuffix(name, "-offset-checkpoint") || name == "bootstrap.checkpoint" || name == ".kafka_cleanshutdown" {
			paths = append(paths, filepath.Join(d.path, name))
		}
	}
	return paths
}

// Finish deletes Kafka's files, also while the node runs. It first passes their sizes to confirm, and changes nothing
// if confirm returns an error. An interrupted call can be repeated.
func Finish(fsys vfs.FS, paths []string, confirm func([]Held) error) error {
	dirs := survey(fsys, paths)
	switch {
	case !slices.ContainsFunc(dirs, hasHome):
		return errNoTakeover
	case slices.ContainsFunc(dirs, func(d directory) bool { return d.isUndone || d.isStaged || exists(fsys, d.home(), pendingName) }):
		return errors.New("the takeover is not complete: start the node, and let it join its cluster first")
	}
	if err := checkOrigins(fsys, dirs, false); err != nil {
		return err
	}
	if err := confirm(measure(fsys, dirs)); err != nil {
		return err
	}

	// No file is deleted before every directory refuses the way back.
	dirs = slices.DeleteFunc(dirs, func(d directory) bool { return !d.hasHome })
	for _, d := range dirs {
		if err := markFinished(fsys, d); err != nil {
			return err
		}
	}
	for _, d := range dirs {
		for _, path := range append(kafkasEntries(fsys, d), filepath.Join(d.home(), baselineName)) {
			if err := fsys.RemoveAll(path); err != nil {
				return err
			}
		}
		if err := fsys.SyncDir(d.path); err != nil {
			return err
		}
	}
	return nil
}

// markFinished keeps the ids in meta.properties, where start scripts and tools look for them.
func markFinished(fsys vfs.FS, d directory) error {
	own, err := vfs.ReadFile(fsys, filepath.Join(d.home(), metaProperties))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s has lost files, so Kafka's may be the last copy: %w", d.home(), err)
	}
	if err != nil {
		return err
	}

	text := finishedVersion + "# The data of this directory is in " + HomeName + ".\n"
	for line := range strings.Lines(string(own)) {
		if strings.Contains(line, ".id=") {
			text += line
		}
	}

	path := filepath.Join(d.path, metaProperties)
	err = vfs.WriteFileAtomic(fsys, path, []byte(text))
	if !vfs.IsNoSpace(err) {
		return err
	}
	return overwrite(fsys, path, text)
}

// overwrite needs no new block, so that it works on a full disk. The text fits into one sector, which a disk writes whole.
func overwrite(fsys vfs.FS, path, text string) error {
	f, err := fsys.OpenRW(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()

	if _, err := f.WriteAt([]byte(text), 0); err != nil {
		return err
	}
	if err := f.Truncate(int64(len(text))); err != nil {
		return err
	}
	return f.Sync()
}
