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

// Bootstrap is how a cluster began, as its nodes store it in their metadata directories.
type Bootstrap struct {
	Node      int32
	Directory meta.UUID
	Cluster   string // A stored one may be empty.
	// Voters are the initial voters. None: the directory was formatted to join a cluster
	// that the node has not found yet.
	Voters []Voter
}

// ReadBootstrap reads the Bootstrap of a metadata directory. ok is false if there is none
// or it is damaged; Open tells these apart.
func ReadBootstrap(fsys vfs.FS, dir string) (f Bootstrap, ok bool, err error) {
	b, err := vfs.ReadFile(fsys, filepath.Join(dir, StateFile))
	if errors.Is(err, fs.ErrNotExist) {
		return f, false, nil
	}
	if err != nil {
		return f, false, fmt.Errorf("look into metadata directory: %w", err)
	}
	for i := range 2 {
		if len(b) < (i+1)*statePage {
			break
		}
		if fd, ok := decodeBootstrap(b[i*statePage : (i+1)*statePage]); ok {
			return Bootstrap{Node: fd.node, Directory: fd.directory, Cluster: fd.cluster, Voters: fd.voters}, true, nil
		}
	}
	return f, false, nil
}

// ErrFormatted: the directory belongs to a cluster already.
var ErrFormatted = errors.New("the metadata directory is formatted already")

// Format writes the Bootstrap of an empty metadata directory durably. A directory that was
// formatted to join a cluster can be formatted again.
func Format(fsys vfs.FS, dir string, f Bootstrap) error {
	if err := CheckVoters(f.Voters); err != nil {
		return fmt.Errorf("found the cluster: %w", err)
	}
	if len(f.Cluster) > maxText {
		return fmt.Errorf("the cluster id is longer than %d bytes", maxText)
	}
	old, ok, err := ReadBootstrap(fsys, dir)
	if err != nil {
		return err
	}
	if ok && len(old.Voters) > 0 {
		return fmt.Errorf("%s: %w", dir, ErrFormatted)
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return fmt.Errorf("format metadata directory: %w", err)
	}
	s := newState(fsys, dir, bootstrapState{
		node:      f.Node,
		directory: f.Directory,
		raftID:    RaftID(f.Node, f.Directory),
		cluster:   f.Cluster,
		voters:    sortVoters(f.Voters),
	})
	if err := s.create(hardState{}); err != nil {
		return err
	}
	// The directory may be new itself.
	return errors.Join(fsys.SyncDir(filepath.Dir(dir)), s.close())
}
