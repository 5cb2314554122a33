// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
)

// A log's directory is named after its topic, but a name that no listed log has is not always free. Where case is ignored,
// Orders-0 leads to the files of orders-0. Anywhere, t-0 may be a symbolic link, or may have been copied in after the
// start. So a new log gets a directory only with proof that the directory is its own:
//
//  1. The file system can have the name, and the name does not lead to an entry that is spelled differently.
//  2. The directory has no files of a log, except what an interrupted creation of this very log leaves behind. Other
//     files may be there: the quorum writes its state into the directory before it creates the metadata log.
//
// Differs from Kafka, which lets two topics share one directory where case is ignored.

// logNames keeps the directories of logs apart. The rules are found at the start.
type logNames struct {
	vfs.NameRules
	// creating is held to make a log's directory where case is ignored.
	creating ioLock
}

// NameError means that a log cannot have the directory of its name. Nothing was changed on disk.
type NameError struct {
	Path   string
	Reason string
	// Other is the log whose name differs only in case, if that is the reason.
	Other Name
}

func (e *NameError) Error() string {
	return fmt.Sprintf("storage: cannot use %s: %s", e.Path, e.Reason)
}

// NameRules says which names the directory's file system cannot keep apart or cannot have.
func (d *Dir) NameRules() vfs.NameRules { return d.names.NameRules }

// folded returns the same value for all names that lead to one directory.
func (d *Dir) folded(n Name) Name {
	if d.names.IgnoresCase {
		n.Topic = strings.ToLower(n.Topic)
	}
	return n
}

// checkName returns a NameError if the path of a log leads to a device, or to the files of a log with another name.
func (d *Dir) checkName(n Name) error {
	path := filepath.Join(d.path, n.String())
	if d.names.Reserves(n.String()) {
		return &NameError{Path: path, Reason: "the file system reserves this name for a device"}
	}
	if !d.names.IgnoresCase {
		return nil
	}

	spelling, err := vfs.OtherSpelling(d.fs, path)
	if err != nil || spelling == "" {
		return err
	}
	other, _ := parseLogDir(spelling)
	return &NameError{Path: path, Reason: "the file system ignores case, and " + spelling + " exists", Other: other}
}

// makeOwnDirectory creates the directory of a new log.
func (l *Log) makeOwnDirectory() error {
	d := l.dir
	if d.names.IgnoresCase { // Orders-0 and orders-0 may be created at the same time.
		d.names.creating.lock()
		defer d.names.creating.unlock()
	}

	if err := d.checkName(l.name); err != nil {
		return err
	}
	if err := l.checkUnused(); err != nil {
		return err
	}
	return d.fs.MkdirAll(l.path)
}

// checkUnused returns a NameError if the log's directory has files of segments, or the id of another topic.
func (l *Log) checkUnused() error {
	entries, err := l.dir.fs.List(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	for _, e := range entries {
		foreign, err := l.isOfAnotherLog(e.Name())
		if err != nil {
			return err
		}
		if foreign {
			return &NameError{Path: l.path, Reason: "it exists already, and its file " + e.Name() + " does not belong to this new log"}
		}
	}
	return nil
}

// isOfAnotherLog tells whether a new log would overwrite the file, or would later take the file for its own.
func (l *Log) isOfAnotherLog(file string) (bool, error) {
	switch file {
	case partitionMetaName:
		id, found, err := l.dir.readTopicIDIn(l.path)
		return found && id != l.id, err
	case segment.FileName(0, segment.LogSuffix):
		info, err := l.dir.fs.Stat(filepath.Join(l.path, file))
		return err == nil && info.Size() > 0, err
	}

	switch filepath.Ext(file) {
	case segment.LogSuffix, segment.SwapSuffix, segment.IndexSuffix, segment.TimeSuffix, segment.TxnSuffix, segment.SnapshotSuffix:
		return true, nil
	}
	return false, nil
}
