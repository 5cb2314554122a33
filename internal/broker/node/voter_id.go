// SPDX-License-Identifier: Apache-2.0

package node

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/quorum/voting"
)

// VoterIDFile is the name of the file with this node's id as a controller, see voting.ID.
const VoterIDFile = voting.IDFile

// readVoterID reads this node's id as a controller. The directory must be open.
func (e *clusterEntry) readVoterID() error {
	e.voter = voting.ID{Directory: e.metaDir.ID(), ID: e.metaDir.ID()}
	path := filepath.Join(e.metaDir.Path(), VoterIDFile)
	b, err := vfs.ReadFile(e.fs, path)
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
	if v.Directory == e.voter.Directory { // otherwise the directory was formatted again
		e.voter = v
	}
	return nil
}

// writeVoterID writes an id durably.
func (e *clusterEntry) writeVoterID(v voting.ID) error {
	if err := vfs.WriteFileAtomic(e.fs, filepath.Join(e.metaDir.Path(), VoterIDFile), v.Encode()); err != nil {
		return fmt.Errorf("keep the id as a controller: %w", err)
	}
	return nil
}
