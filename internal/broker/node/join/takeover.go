// SPDX-License-Identifier: Apache-2.0

package join

import (
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
)

// prepareTakeover lets a node that has taken over Kafka's directories found or join the cluster that continues
// Kafka's. Such a node has logs of topics and no metadata log, which otherwise means that it has lost that log.
func (e *Entry) prepareTakeover() error {
	if e.cfg.Takeover == nil || e.Voters != nil {
		return nil
	}
	e.takeover = e.cfg.Takeover.Agreement()
	if e.takeover == nil {
		return nil
	}

	e.takeover.Found = e.foundFromKafka
	e.lost = false
	if !e.takeover.HasVoter(e.cfg.Live.Broker().NodeID) {
		return nil
	}

	// The founder is the only voter at first. The others add themselves, like voters whose old vote was removed.
	e.Voter.Replaces, e.Voter.Removed = e.Voter.ID, true
	return e.WriteVoterID(e.Voter)
}

// foundFromKafka gives the metadata directory its name only when it is complete.
func (e *Entry) foundFromKafka() (discovery.Outcome, error) {
	img, err := e.cfg.Takeover.Image()
	if err != nil {
		return discovery.Outcome{}, err
	}
	self := quorum.Voter{ID: e.cfg.Live.Broker().NodeID, Directory: e.Voter.ID, Endpoints: e.cfg.Endpoints()}
	f := quorum.Bootstrap{Node: self.ID, Directory: self.Directory, Cluster: e.Cluster, Voters: []quorum.Voter{self}}

	fsys, made := e.cfg.FS, e.MetadataPath()+".new"
	if err := fsys.RemoveAll(made); err != nil {
		return discovery.Outcome{}, err
	}
	if err := (&quorum.Salvage{Image: img}).Restore(fsys, made, f); err != nil {
		return discovery.Outcome{}, err
	}
	if err := fsys.Rename(made, e.MetadataPath()); err != nil {
		return discovery.Outcome{}, err
	}
	if err := fsys.SyncDir(e.metaDir.Path()); err != nil {
		return discovery.Outcome{}, err
	}

	e.Voters = f.Voters
	e.cfg.Log.Info("this controller has the newest metadata of Kafka, and creates the cluster", "topics", img.TopicCount())
	return discovery.Outcome{Cluster: f.Cluster, Voters: f.Voters}, nil
}
