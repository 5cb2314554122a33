// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/vfs"
)

var errNoTakeover = errors.New("none of the directories was taken over from Kafka")

// Undoing is what the user must know before a node goes back.
type Undoing struct {
	// Discarded has a line for each kind of change since the takeover.
	Discarded []string
	// Others are the other nodes of Kafka's cluster. If one of them has finished, Kafka's cluster is incomplete, and going
	// back destroys a part of the only one that works. The list is empty if this node has never joined, or is half undone.
	Others []int32
}

// Undo gives the directories of a stopped node back to Kafka, and changes nothing if confirm returns an error.
// journalDir is gregor.journal.dir. An interrupted call can be repeated.
func Undo(fsys vfs.FS, paths []string, journalDir string, confirm func(Undoing) error) error {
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
	if err := confirm(Undoing{Discarded: changesSince(fsys, dirs), Others: othersOf(fsys, dirs)}); err != nil {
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
	if err := removeJournals(fsys, dirs, journalDir); err != nil {
		return err
	}

	// Kafka cannot open a lock file of another user, such as root. Until the last step, the renamed homes keep brokers from starting.
	if err := removeAll(fsys, dirs, lockName); err != nil {
		return err
	}
	return removeAll(fsys, dirs, undoneName)
}

func othersOf(fsys vfs.FS, dirs []directory) []int32 {
	if slices.ContainsFunc(dirs, func(d directory) bool { return d.isUndone || exists(fsys, d.home(), pendingName) }) {
		return nil
	}
	for _, d := range dirs {
		if o, _ := readJSON[origin](fsys, filepath.Join(d.home(), originName)); o != nil { // checkOrigins reports an error.
			return o.Others
		}
	}
	return nil
}

var directoryID = lazyregexp.New(`(?m)^directory\.id=([\w-]{22})$`)

// removeJournals removes the journals of the renamed homes. They have discarded records, and would keep a later takeover from
// founding a cluster.
func removeJournals(fsys vfs.FS, dirs []directory, journalDir string) error {
	for _, d := range dirs {
		// The file is missing only once the journal is gone.
		properties, _ := vfs.ReadFile(fsys, filepath.Join(d.path, undoneName, metaProperties))
		if id := directoryID().FindSubmatch(properties); id != nil && journalDir != "" {
			if err := removeAll(fsys, []directory{{path: journalDir}}, string(id[1])); err != nil {
				return err
			}
		}
	}
	return nil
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
