// SPDX-License-Identifier: Apache-2.0

package join

import (
	"fmt"
	"path/filepath"

	"gregor/internal/broker/node/founding"
	"gregor/internal/broker/quorum"
)

// A controller whose metadata volume is not mounted looks like a new controller. If it founded a
// cluster, that cluster would lack all topics, users and ACLs. So a controller without metadata
// first looks for proof of an earlier cluster in its other directories. With such proof it may join
// a cluster, but it founds none.

// findEarlierCluster sets earlierCluster. abandoned is the founding that the operator has given up.
func (e *Entry) findEarlierCluster(abandoned int64) {
	if !e.cfg.Live.Broker().IsController {
		return
	}
	proof := e.proofOfEarlierCluster(abandoned)
	if proof == nil {
		return
	}
	if s, err := quorum.ReadSalvage(e.cfg.FS, e.MetadataPath()); err != nil || s.Image.ClusterID() == "" {
		e.earlierCluster = proof
	}
}

// proofOfEarlierCluster returns what another directory has, with advice, or nil.
func (e *Entry) proofOfEarlierCluster(abandoned int64) error {
	for _, d := range e.dirs {
		if d != e.metaDir && e.Voters == nil && d.HasLog(MetadataLog) {
			return fmt.Errorf("the metadata log is in %s. Set metadata.log.dir to that directory, or move %s to %s",
				d.Path(), filepath.Join(d.Path(), MetadataLog.String()), e.metaDir.Path())
		}
	}

	// A metadata directory with a founding is the original one, so its log was not hidden by a mount.
	if own, err := founding.Read(e.cfg.FS, e.metaDir.Path()); err == nil && own.Founding != 0 {
		return nil
	}
	for _, d := range e.dirs {
		if r, err := founding.Read(e.cfg.FS, d.Path()); err == nil && r.Founding != 0 && r.Founding != abandoned {
			return e.withRepairAdvice(fmt.Errorf("%s belongs to a cluster that was created before. "+
				"If the disk of %s is not mounted, mount it and start again", d.Path(), e.metaDir.Path()))
		}
	}

	if e.cfg.OrphanedJournal == nil || abandoned != 0 {
		return nil
	}
	if err := e.cfg.OrphanedJournal(); err != nil {
		return fmt.Errorf("%w. If that disk is not mounted, mount it and start again. "+
			"To give up its records and found a new cluster, remove the named subdirectory of gregor.journal.dir", err)
	}
	return nil
}

// refusalToFound returns why this node founds no cluster, or nil.
func (e *Entry) refusalToFound() error {
	if e.earlierCluster == nil {
		return nil
	}
	return fmt.Errorf("the metadata log in %s is missing or empty, and this node creates no new cluster: %w", e.MetadataPath(), e.earlierCluster)
}

// withRepairAdvice adds the command for a repair, unless another controller may have the metadata.
func (e *Entry) withRepairAdvice(proof error) error {
	if !e.alone {
		return proof
	}
	return e.noOtherCopy(proof)
}
