// SPDX-License-Identifier: Apache-2.0

package join

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/quorum/voting"
)

// readVoterID reads this node's id as a controller. The directory must be open.
func (e *Entry) readVoterID() error {
	e.Voter = voting.ID{Directory: e.metaDir.ID(), ID: e.metaDir.ID()}
	path := filepath.Join(e.metaDir.Path(), voting.IDFile)
	b, err := vfs.ReadFile(e.cfg.FS, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	v, err := voting.ParseID(b)
	if err != nil {
		return fmt.Errorf("%s is damaged: %w", path, err)
	}
	if v.Directory == e.Voter.Directory { // otherwise the directory was formatted again
		e.Voter = v
	}
	return nil
}

// WriteVoterID writes an id durably.
func (e *Entry) WriteVoterID(v voting.ID) error {
	if err := vfs.WriteFileAtomic(e.cfg.FS, filepath.Join(e.metaDir.Path(), voting.IDFile), v.Encode()); err != nil {
		return fmt.Errorf("keep the id as a controller: %w", err)
	}
	return nil
}
