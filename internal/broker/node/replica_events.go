// SPDX-License-Identifier: Apache-2.0

package node

import (
	"log/slog"
	"math"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
)

// storageEvents logs and counts events of the log directories, and handles failed and full ones.
func (h *replicaHost) storageEvents() storage.Events {
	e := h.metrics.CountStorage(storageEvents(h.logs.Logger(logStorage)))
	e.Truncated = h.cleaner.Truncated
	deletions := h.logs.Limited(logStorage)
	e.Deleted = func(l *storage.Log, d storage.Deletion) { logDeletion(deletions, l.Name(), l.Config(), d) }
	noSpace, dirFailed := e.NoSpace, e.DirFailed
	e.NoSpace = func(dir string, full bool) {
		noSpace(dir, full)
		if full && h.takeover.KeepsKafkasFiles(dir) {
			h.log.Error("Kafka's files keep the space of deleted records until you run gregor takeover finish", "dir", dir)
		}
		h.requests.DiskChanged()
	}
	e.DirFailed = func(dir string, err error) {
		dirFailed(dir, err)
		h.requests.DiskChanged()
		if err := h.dirs.CheckFailed(dir, err); err != nil {
			h.state.fail(err)
		}
	}
	return e
}

// storageEvents logs events of storage. They must not block for long, which slog's handlers do
// not.
func storageEvents(log *slog.Logger) storage.Events {
	return storage.Events{
		Recovered: func(l *storage.Log, r storage.Recovery) {
			switch {
			case len(r.Damage) > 0 || r.CutBytes > 0:
				log.Warn("log recovered after an unclean stop", "log", l.Name().String(), "end", r.End,
					"scanned_bytes", r.ScannedBytes, "cut_bytes", r.CutBytes, "damaged_places", len(r.Damage))
			default:
				log.Debug("log checked after an unclean stop", "log", l.Name().String(), "end", r.End, "scanned_bytes", r.ScannedBytes)
			}
		},
		Corrupt: func(n storage.Name, c *storage.CorruptError) {
			log.Error("damaged data: it is not served", "log", n.String(), "file", c.Path, "position", c.Pos,
				"offset", c.Offset, "next_good_offset", c.Next, "reason", c.Reason, "set_aside", c.SetAside)
		},
		Rebuilt: func(path, reason string) {
			log.Warn("rebuilt a derived file", "file", path, "reason", reason)
		},
		JournalDamaged: func(path, reason string) {
			log.Error("the journal is damaged: the last records before the unclean stop may be missing here; other replicas supply them",
				"journal", path, "reason", reason)
		},
		DirFailed: func(dir string, err error) {
			log.Error("log directory is offline", "dir", dir, "error", err)
		},
		Shortage: func(dir string, err error) { logShortage(log.With("dir", dir), err) },
		NoSpace: func(dir string, full bool) {
			if full {
				log.Error("disk is full: it takes no records until there is room; other replicas take over where they can", "dir", dir)
			} else {
				log.Info("disk has room again", "dir", dir)
			}
		},
	}
}

// logDeletion logs what retention has deleted. Deletions that remove no record from the topic are only of interest for debugging.
func logDeletion(log *slog.Logger, name storage.Name, cfg storage.LogConfig, d storage.Deletion) {
	if cfg.Tiered || d.Start == d.From {
		log.Debug("segments deleted that are uploaded or lie below the log's start", "log", name.String(), "bytes", d.Bytes)
		return
	}

	limit, value := "retention.bytes", cfg.RetentionBytes
	if d.ByAge {
		limit, value = "retention.ms", cfg.Retention.Milliseconds()
	}
	log.Info("retention deleted records", "topic", name.Topic, "partition", name.Partition,
		"first_offset", d.From, "last_offset", d.Start-1, "limit", limit, "limit_value", value, "segments", d.Segments, "bytes", d.Bytes)
}

func logShortage(log *slog.Logger, err error) {
	log.Error("out of open files or memory: storage waits and stays online; raise the limit (ulimit -n, LimitNOFILE) or free memory", "error", err)
}

// fetchConfig is the configuration of replica fetchers.
func (h *replicaHost) fetchConfig() replica.FetchConfig {
	b := h.live.Broker()
	r := b.Replica
	log := h.logs.Logger(logReplica)
	return replica.FetchConfig{
		Source: h.health.Source, Lanes: func() int { return h.live.Broker().Replica.Fetchers }, MaxBytes: r.FetchMaxBytes,
		MaxTotal: r.FetchMaxTotal,
		MinBytes: r.FetchMinBytes, MaxWait: r.FetchWait, BackOff: r.FetchBackoff,
		Events: replica.FetchEvents{
			Fetched: func(_ string, bytes int) { h.metrics.Followed(bytes) },
			Failed: func(leader int32, err error) {
				addr, _ := h.connector.BrokerAddr(leader)
				log.Warn("fetching from a leader fails; retrying", "leader", leader, "advertises", addr, "error", err)
			},
			Truncated: func(topic string, partition int32, from, to int64) {
				if to > from {
					log.Info("a log begins again where its leader's does", "topic", topic, "partition", partition, "end", from, "begins", to)
					return
				}
				log.Info("a log was cut where its leader's differs", "topic", topic, "partition", partition, "records", from-to, "from", to, "to", from-1)
			},
			BadBatch: func(topic string, partition, leader int32, err error) {
				log.Error("a leader sent a damaged batch: it is not appended", "topic", topic, "partition", partition, "leader", leader, "error", err)
			},
		},
	}
}

// moveEvents are called when logs are moved between directories: the cleaner is paused for a
// log while it is copied, and its position in the cleaner's checkpoint is moved too.
func (h *replicaHost) moveEvents() replica.MoveEvents {
	log := h.logs.Logger(logStorage)
	return replica.MoveEvents{
		Begins: h.cleaner.BeginMove,
		Ended: func(l, to *storage.Log, err error) {
			from, name := l.Dir().Path(), l.Name()
			h.cleaner.EndMove(l, to)
			switch {
			case to != nil:
				h.membership.ReplicaMoved()
				log.Info("log moved", "log", name.String(), "from", from, "to", to.Dir().Path())
			case err == nil:
				log.Info("move of a log was given up", "log", name.String(), "dir", from)
			}
			if err != nil {
				log.Error("log cannot be moved as asked", "log", name.String(), "from", from, "error", err)
			}
		},
		Superseded: func(dir string, name storage.Name) {
			log.Info("an old copy of a moved log was deleted", "dir", dir, "log", name.String())
		},
		Threads: func() int { return h.live.Broker().Replica.AlterDirThreads },
		BytesPerSecond: func() int64 {
			if r := h.live.Broker().Replica.AlterDirBytesPerSecond; r < math.MaxInt64 {
				return max(r, 1) // 0 would be no limit
			}
			return 0
		},
	}
}

// logLeftover logs what became of a log that the broker does not use.
func (h *replicaHost) logLeftover(l replica.Leftover) {
	log, name := h.logs.Logger(logReplica), l.Name.String()
	switch {
	case l.Err != nil:
		log.Warn("a log that this broker no longer uses cannot be moved or removed", "dir", l.Dir, "log", name, "error", l.Err)
	case l.Unproven:
		log.Error("the metadata no longer assign a log to this broker, and nothing proves that it was deleted or moved: it is kept; "+
			"see gregor cluster kept list", "topic", l.Name.Topic, "partition", l.Name.Partition, "kept_at", l.KeptAt)
	case l.KeptAt != "":
		log.Warn("a log is set aside, because another directory has a newer copy or the folder belongs to another topic", "log", name, "kept_at", l.KeptAt)
	default:
		log.Info("a replica is deleted, because its topic was deleted or it was moved away while this broker was down", "dir", l.Dir, "log", name)
	}
}

// truncationEvents logs the truncation of committed records.
func (h *replicaHost) truncationEvents() replica.TruncationEvents {
	log := h.logs.Logger(logReplica)
	return replica.TruncationEvents{
		Kept: func(name storage.Name, r storage.TruncatedRecords) {
			log.Error("the leader lacks acknowledged records: they are removed from this replica, and kept aside",
				"topic", name.Topic, "partition", name.Partition, "first_offset", r.First, "last_offset", r.Next-1, "kept_at", r.Path)
		},
		Failed: func(name storage.Name, err error) {
			log.Error("the leader lacks acknowledged records, and they cannot be kept aside: this replica does not follow until they can",
				"topic", name.Topic, "partition", name.Partition, "error", err)
		},
	}
}
