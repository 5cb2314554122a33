// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
)

var errNoTakeover = errors.New("none of the directories was taken over from Kafka")

// Undo gives the directories of a stopped node back to Kafka. It first passes to confirm what that would discard,
// and changes nothing if confirm returns an error. An interrupted call can be repeated.
func Undo(fsys vfs.FS, paths []string, confirm func(discarded []string) error) error {
	dirs := survey(fsys, paths)
	switch {
	case slices.ContainsFunc(dirs, isFinished):
		return errors.New("the takeover was finished, so Kafka's files are gone and there is no way back")
	case !slices.ContainsFunc(dirs, func(d directory) bool { return d.hasHome || d.isStaged || d.isUndone }):
		return errNoTakeover
	}

	held := locks{fs: fsys}
	defer held.release()
	for _, d := range dirs {
		if wasServed(fsys, d.path) {
			return fmt.Errorf("%s was added after the takeover, and Kafka must not get its logs: remove it from log.dirs", d.path)
		}
		if err := lockForUndo(&held, d); err != nil {
			return err
		}
	}
	if err := checkOrigins(fsys, dirs, true); err != nil {
		return err
	}
	if err := confirm(changesSince(fsys, dirs)); err != nil {
		return err
	}

	for _, d := range dirs {
		if d.hasHome {
			if err := fsys.Rename(d.home(), filepath.Join(d.path, undoneName)); err != nil {
				return err
			}
		}
		if d.hasHome || d.isUndone {
			if err := fsys.SyncDir(d.path); err != nil {
				return err
			}
		}
	}
	if err := removeAll(fsys, dirs, stagedName); err != nil {
		return err
	}
	return removeAll(fsys, dirs, undoneName)
}

func lockForUndo(held *locks, d directory) error {
	if d.isFormatted {
		if err := held.take(d.path); err != nil {
			return err
		}
	}
	if d.hasHome {
		return held.take(d.home())
	}
	return nil
}

// checkOrigins makes sure that dirs are all directories of the node. With needsKafkasLogs, the logs of Kafka must still be there.
func checkOrigins(fsys vfs.FS, dirs []directory, needsKafkasLogs bool) error {
	for _, d := range dirs {
		o, err := readJSON[origin](fsys, filepath.Join(d.home(), originName))
		if err != nil {
			return err
		}
		if o == nil {
			continue
		}
		if len(dirs) < len(o.Directories) {
			return fmt.Errorf("the node had the directories %v, and the settings name only %d: name them all", o.Directories, len(dirs))
		}

		entries, err := fsys.List(d.path)
		if err != nil {
			return err
		}
		logs := len(slices.DeleteFunc(entries, isNoTopicLog))
		if needsKafkasLogs && logs < o.Logs {
			return fmt.Errorf("%s has only %d of Kafka's %d logs, so %s may have the last copy of their records", d.path, logs, o.Logs, HomeName)
		}
	}
	return nil
}
