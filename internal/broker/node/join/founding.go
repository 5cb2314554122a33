// SPDX-License-Identifier: Apache-2.0

package join

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/broker/node/founding"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/broker/quorum/voting"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
)

// readFounding finds out to which founding this node belongs, before it talks to any other. It leaves one that the operator has
// given up.
func (e *Entry) readFounding() error {
	abandoned := e.cfg.Live.Settings().AbandonedFounding()
	r, err := e.storedFounding(abandoned)
	if err != nil {
		return err
	}

	e.findEarlierCluster(abandoned)

	// A voter without logs of topics may have a first record that was never committed.
	if r.Founding == 0 && (e.hostedLog() != "" || !e.cfg.Live.Broker().IsController) {
		if s, err := quorum.ReadSalvage(e.cfg.FS, e.MetadataPath()); err == nil { // Opening the log reports the error.
			r.Founding = s.Image.Created()
		}
	}

	switch {
	case r.Founding == 0:
	case r.Founding == abandoned:
		if err := e.abandonFounding(abandoned); err != nil {
			return fmt.Errorf("%s: %w", config.AbandonFounding, err)
		}
		r = founding.Record{}
	case e.Voters == nil && e.hostedLog() == "" && e.earlierCluster == nil:
		r = founding.Record{} // Nothing is left of it on this node.
	}
	e.Founding.Set(r, abandoned)
	if r.Founding == 0 {
		return e.writeFounding(r)
	}
	return nil
}

// storedFounding returns the record of the directories. One of the abandoned founding counts only if there is no other.
func (e *Entry) storedFounding(abandoned int64) (found founding.Record, _ error) {
	foundIn := ""
	for _, d := range e.dirs {
		r, err := founding.Read(e.cfg.FS, d.Path())
		if err != nil || r.Founding == 0 {
			continue // A directory that fails is reported when its logs are opened.
		}

		switch {
		case found.Founding == r.Founding:
			found.Earlier = max(found.Earlier, r.Earlier)
		case found.Founding == 0 || found.Founding == abandoned:
			found, foundIn = r, d.Path()
		case r.Founding != abandoned:
			return found, fmt.Errorf("%s belongs to incarnation %s of the cluster, and %s to incarnation %s; see %s",
				foundIn, founding.Name(found.Founding), d.Path(), founding.Name(r.Founding), founding.Guide)
		}
	}
	return found, nil
}

// abandonFounding renames the metadata log, so that the node joins like one that has lost it. A crash leaves the founding in the
// directories, and the next start repeats this.
func (e *Entry) abandonFounding(abandoned int64) error {
	if s, err := quorum.ReadSalvage(e.cfg.FS, e.MetadataPath()); err == nil { // Without it, only the former settings are unknown.
		e.Abandoned = s.Image
	}
	if err := e.writeFounding(founding.Record{Founding: abandoned}); err != nil {
		return err
	}
	path, err := e.metaDir.SetAsideOutdated(MetadataLog, MetadataID)
	if err != nil {
		return err
	}

	if e.cfg.Live.Broker().IsController {
		e.Voter = voting.ID{Directory: e.Voter.Directory, ID: NewID()}
		if err := e.WriteVoterID(e.Voter); err != nil {
			return err
		}
	}
	e.Voters = nil
	e.cfg.Log.Warn("this node leaves an abandoned incarnation of the cluster, and keeps the logs of its topics",
		"incarnation", founding.Name(abandoned), "metadata_kept_as", path)
	return nil
}

// SaveFounding stores Founding in the directories. Calls may overlap.
func (e *Entry) SaveFounding() error {
	e.savingFounding.Lock()
	defer e.savingFounding.Unlock()
	return e.writeFounding(e.Founding.Record())
}

// AddDir stores Founding in a directory that the node has opened after its start, now and at each change.
func (e *Entry) AddDir(d *storage.Dir) error {
	e.savingFounding.Lock()
	defer e.savingFounding.Unlock()
	e.dirs = append(slices.Clone(e.dirs), d)
	return founding.Write(e.cfg.FS, d.Path(), e.Founding.Record())
}

func (e *Entry) writeFounding(r founding.Record) error {
	var errs []error
	for _, d := range e.dirs {
		if d.Err() == nil {
			errs = append(errs, founding.Write(e.cfg.FS, d.Path(), r))
		}
	}
	return errors.Join(errs...)
}

// askUnlessAbandoned is SendHandshake for the discovery, which must not find the founding that this node has left.
func (e *Entry) askUnlessAbandoned(ctx context.Context, addr string, g discovery.Handshake) (discovery.Handshake, error) {
	a, err := e.SendHandshake(ctx, addr, g)
	if err == nil && a.Founding != 0 && a.Founding == e.cfg.Live.Settings().AbandonedFounding() {
		return discovery.Handshake{}, fmt.Errorf("node %d still belongs to the abandoned incarnation", a.Node)
	}
	if err == nil && a.IsOfAnotherFounding(g) {
		return discovery.Handshake{}, fmt.Errorf("%s; see %s", a.Refusal, founding.Guide)
	}
	return a, err
}
