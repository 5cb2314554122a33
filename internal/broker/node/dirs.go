// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"path/filepath"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
)

// openDirs opens the log directories, and the table of the partitions that they hold.
func (n *Node) openDirs(context.Context) error {
	b := n.live.Broker()
	for _, p := range n.dirs.Paths() {
		if _, err := quorum.CheckDirectory(n.fs, filepath.Join(p, metadataLog.String())); err != nil {
			return err
		}
	}
	cluster, err := n.dirs.ClusterID()
	if err != nil {
		return err
	}
	if n.entry.fresh, err = n.entry.isFresh(cluster); err != nil {
		return err
	}
	if cluster == "" && n.entry.alone {
		cluster = meta.FormatUUID(newID())
	}
	n.entry.cluster, n.entry.incarnation = cluster, newID()
	n.membership, n.requests = n.newMembership(), n.newRequests()
	n.table = replica.NewTable(replica.Config{
		NodeID: b.NodeID, Controller: n.requests, Topic: n.topicConfig, MaxLag: b.Replica.LagMax,
		Fetch: n.fetchConfig(), RackAware: func() bool { return n.live.Broker().Replica.RackAware },
		Events: n.storageEvents(), Cordoned: func(d *storage.Dir) bool { return d.Full() || n.dirs.IsCordoned(d) },
		Stray: func(dir string, name storage.Name) {
			n.log.Warn("a log on disk belongs to no topic; it is kept and not used", "dir", dir, "log", name.String())
		},
		Moves: n.moveEvents(), Throttle: n.pauseWhileFull(newThrottle(n.live.Broker, n.Image)), Now: n.cfg.Now,
	})
	err = n.dirs.Open(cluster, n.table.Events(), n.table.AddDir)
	n.entry.dirs, n.entry.metaDir = n.dirs.All(), n.dirs.Metadata()
	return err
}

// storageEvents logs and counts events of the log directories, and handles failed and full ones.
func (n *Node) storageEvents() storage.Events {
	e := n.metrics.CountStorage(storageEvents(n.logs.Logger(logStorage)))
	e.Truncated = n.cleaner.Truncated
	noSpace, dirFailed := e.NoSpace, e.DirFailed
	e.NoSpace = func(dir string, full bool) {
		noSpace(dir, full)
		n.requests.DiskChanged()
	}
	e.DirFailed = func(dir string, err error) {
		dirFailed(dir, err)
		n.requests.DiskChanged()
		if err := n.dirs.CheckFailed(dir, err); err != nil {
			n.fail(err)
		}
	}
	return e
}
