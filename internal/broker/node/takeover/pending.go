// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
)

// Pending is what a node knows of Kafka's cluster until it has joined the cluster that continues it.
type Pending struct {
	// Epoch and End tell how new this node's copy of Kafka's metadata is.
	Epoch int32 `json:"epoch"`
	End   int64 `json:"end"`
	// Written is when that copy was last added to, in milliseconds since 1970, or 0.
	Written int64 `json:"written,omitempty"`
	// Voters are those of a dynamic quorum. Without them, the settings name the voters.
	Voters        map[int32][]meta.Endpoint `json:"voters,omitempty"`
	FromZooKeeper bool                      `json:"from_zookeeper,omitempty"`
	// WasBroker tells that Kafka's metadata knows this node as a broker.
	WasBroker bool `json:"was_broker,omitempty"`
}

// Agreement returns this node's part in choosing the newest metadata, or nil if there is nothing to choose.
// The caller sets its function Found.
func (t *Takeover) Agreement() *discovery.Takeover {
	if t.pending == nil {
		return nil
	}

	b := t.written
	a := &discovery.Takeover{
		Log: discovery.KafkaLog{Epoch: t.pending.Epoch, End: t.pending.End}, NeedsMajority: !t.pending.FromZooKeeper,
		Lost: t.cfg.Live.Settings().LostKafkaControllers(),
	}
	addrs := map[int32]string{}
	for id, endpoints := range t.pending.Voters {
		addrs[id] = addressOf(endpoints, b.ControllerListener())
	}
	for _, v := range b.QuorumVoters {
		if _, isVoter := addrs[v.ID]; isVoter || len(t.pending.Voters) == 0 {
			addrs[v.ID] = v.Addr
		}
	}
	if len(addrs) == 0 && b.IsController {
		addrs[b.NodeID] = ""
	}
	if !b.IsController {
		delete(addrs, b.NodeID)
	}

	for _, id := range slices.Sorted(maps.Keys(addrs)) {
		a.Voters = append(a.Voters, discovery.StaticVoter{ID: id, Addr: addrs[id]})
	}
	return a
}

// earlyLeaderCheck is the time between two elections of the preferred leaders right after a takeover.
const earlyLeaderCheck = 2 * time.Second

// LeaderCheck returns the time between two elections of the preferred leaders, for a controller that has run for some time.
//
// After a rolling stop of Kafka, the broker that stopped last is the only in-sync replica of its partitions, and leads them all.
// So until the first regular election is due, each broker gets its partitions back as soon as it has caught up.
func (t *Takeover) LeaderCheck(regular, running time.Duration) time.Duration {
	if t.pending != nil && running < regular {
		return min(regular, earlyLeaderCheck)
	}
	return regular
}

// Image returns Kafka's metadata as this node has translated it.
func (t *Takeover) Image() (*meta.Image, error) {
	return readBaseline(t.cfg.FS, t.metadataFile(baselineName))
}

func readBaseline(fsys vfs.FS, dir string) (*meta.Image, error) {
	s, err := quorum.ReadSalvage(fsys, dir)
	if err != nil {
		return nil, err
	}
	if len(s.Damage) > 0 || s.Image.ClusterID() == "" {
		return nil, errors.Join(append([]error{fmt.Errorf("%s is damaged", dir)}, s.Damage...)...)
	}
	return s.Image, nil
}

// clockTolerance is how far the clock of Kafka's last controller may be ahead of that of the founder.
const clockTolerance = time.Minute

// Join ends the takeover's part in the start. The node has found its cluster, and a broker has all of its metadata in img.
func (t *Takeover) Join(img *meta.Image) error {
	if t.pending == nil {
		return nil
	}
	if b := t.written; b.IsBroker && t.pending.WasBroker && img.Broker(b.NodeID) == nil {
		return fmt.Errorf("the controllers do not know broker %d, so their cluster does not continue that of Kafka: "+
			"start the controllers on Kafka's directories too (%s)", b.NodeID, Guide)
	}
	if t.written.IsBroker && t.pending.Written > img.Created()+clockTolerance.Milliseconds() {
		return fmt.Errorf("the controllers have the topics and ACLs of an earlier takeover, after which Kafka has run again: "+
			"stop all nodes, run gregor takeover undo on each, also on the controllers, and start again (%s)", Guide)
	}

	path := t.metadataFile(pendingName)
	if err := t.cfg.FS.Remove(path); err != nil {
		return err
	}
	return t.cfg.FS.SyncDir(filepath.Dir(path))
}
