// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
)

// UsersFile is a file in a formatted metadata directory with the SCRAM credentials that a new cluster
// begins with, as frames of metadata records. Without it there are none.
const UsersFile = "founding-users"

// WriteUsers writes the UsersFile durably. It is to be called before Format, so that a formatted
// directory has the file.
func WriteUsers(fsys vfs.FS, dir string, users []meta.ScramRecord) error {
	var b []byte
	for _, u := range users {
		b = meta.AppendRecord(b, u)
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return fmt.Errorf("write users: %w", err)
	}
	_ = vfs.RestrictToOwner(fsys, dir) // Open warns if it fails
	if err := vfs.WriteFileAtomic(fsys, filepath.Join(dir, UsersFile), b); err != nil {
		return fmt.Errorf("write users: %w", err)
	}
	return nil
}

// ReadUsers reads the UsersFile; nil if there is none.
func ReadUsers(fsys vfs.FS, dir string) (users []meta.ScramRecord, err error) {
	path := filepath.Join(dir, UsersFile)
	b, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read users: %w", err)
	}
	for len(b) > 0 {
		var r meta.Record
		if r, b, err = meta.DecodeRecord(b); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		u, ok := r.(meta.ScramRecord)
		if !ok {
			return nil, fmt.Errorf("%s: a record that is no SCRAM credential", path)
		}
		users = append(users, u)
	}
	return users, nil
}
