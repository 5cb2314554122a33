// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
)

// SetAside removes a damaged log from the directory's logs and keeps its files, in a directory with the
// log's name and ".damaged.<number>". The log need not be open; if it does not exist, the path is empty.
// A log of the same name and id may be created afterwards.
func (d *Dir) SetAside(n Name, id [16]byte) (path string, err error) {
	return d.setAside(n, id, "damaged")
}

// SetAsideOutdated is SetAside for a log of which another directory has a newer copy. The name
// ends in ".outdated.<number>".
func (d *Dir) SetAsideOutdated(n Name, id [16]byte) (path string, err error) {
	return d.setAside(n, id, "outdated")
}

func (d *Dir) setAside(n Name, id [16]byte, reason string) (path string, err error) {
	if err := d.Err(); err != nil {
		return "", err
	}
	open, _, err := d.logs.remove(n)
	if err != nil {
		return "", err
	}
	if l := open; l != nil {
		l.remove()
	} else {
		d.newLog(n, id, LogConfig{}).remove() // it may have a durable point
	}
	err = d.checkName(n)
	if _, unusable := errors.AsType[*NameError](err); unusable {
		return "", nil // The log has no files.
	}
	if err != nil {
		return "", err
	}
	from := filepath.Join(d.path, n.String())
	if _, err := d.fs.Stat(from); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	path, err = d.unusedName(from + "." + reason)
	if err != nil {
		return "", err
	}
	if err := d.renameLog(open, from, path); err != nil {
		return "", fmt.Errorf("set %s aside: %w", from, err)
	}
	return path, d.fs.SyncDir(d.path)
}

// unusedName returns the first of the paths prefix.1, prefix.2 and so on that does not exist.
func (d *Dir) unusedName(prefix string) (string, error) {
	for i := 1; ; i++ {
		path := fmt.Sprintf("%s.%d", prefix, i)
		_, err := d.fs.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			return path, nil
		}
		if err != nil {
			return "", err
		}
	}
}
