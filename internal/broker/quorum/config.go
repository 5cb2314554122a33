// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
)

// Config is what a Node needs. Zero durations and sizes take the defaults.
type Config struct {
	NodeID    int32
	Directory meta.UUID // id of the log directory that Dir is in
	// Cluster is the cluster's id, stored when Dir is formatted.
	Cluster string
	// Voters are the initial voters of the cluster, used if Dir is not formatted yet,
	// whether this node is one of them or not. Empty means this node alone.
	Voters []Voter

	FS  vfs.FS
	Dir string // <metadata log dir>/__cluster_metadata-0
	Log Log

	// Transport sends to other voters; it may drop, delay and reorder. nil
	// where there are none.
	Transport Transport
	// Publish is called with every Image, in order, on one goroutine of the Node. If it
	// is slow, several changes are merged into one Delta.
	Publish func(*meta.Image, *meta.Delta)
	// Controller is notified of leadership and commits, on the Node's loop.
	Controller Controller
	Events     Events

	Tick           time.Duration // 50 ms
	ElectionTicks  int           // 10: an election after 0.5 to 1 s of silence
	HeartbeatTicks int           // 2
	// CampaignAtOnce makes this voter campaign from its start until it knows a leader, without waiting for the election timeout.
	// Later elections keep their timeouts. Set it for one voter of a new cluster, because two would split the votes.
	CampaignAtOnce bool
	// A snapshot is written after SnapshotBytes of new entries
	// (metadata.log.max.record.bytes.between.snapshots, 20 MiB), or if there are any after
	// SnapshotAge (metadata.log.max.snapshot.interval.ms, 1 h).
	SnapshotBytes int64
	SnapshotAge   time.Duration
}

// Transport carries messages to other voters. Send is called on the loop and
// must not block.
type Transport interface{ Send([]*pb.Message) }

// Controller decides on changes while this node leads. Its methods are called on the Node's
// loop, in order, and must not block.
type Controller interface {
	// Leading: this node leads and img is everything that was ever committed.
	Leading(term uint64, img *meta.Image)
	// Committed: img is the newest committed Image.
	Committed(img *meta.Image)
	// Following: this node no longer leads.
	Following()
}

// Events are callbacks for logs and metrics, called on the Node's goroutines. Any may be nil.
type Events struct {
	// Warning: some damage was found and repaired.
	Warning func(error)
	// Stalled: the disk has not responded for that long; this node gives up leadership.
	Stalled func(time.Duration)
	// Recovered: the disk responds again.
	Recovered func(time.Duration)
	// Snapshot was written.
	Snapshot func(index uint64, bytes int64, took time.Duration)
	// VotersChanged is called on the loop and must not block.
	VotersChanged func(*Membership)
	// LeaderExited: the leader's process has ended, and another leader is being elected.
	// It is called on the loop and must not block.
	LeaderExited func(Voter)
	// Failed: the node cannot go on and stops.
	Failed func(error)
}

func (c *Config) setDefaults() {
	if c.Tick == 0 {
		c.Tick = 50 * time.Millisecond
	}
	if c.ElectionTicks == 0 {
		c.ElectionTicks = 10
	}
	if c.HeartbeatTicks == 0 {
		c.HeartbeatTicks = 2
	}
	if c.SnapshotBytes == 0 {
		c.SnapshotBytes = 20 << 20
	}
	if c.SnapshotAge == 0 {
		c.SnapshotAge = time.Hour
	}
	if len(c.Voters) == 0 {
		c.Voters = []Voter{{ID: c.NodeID, Directory: c.Directory}}
	}
}
