// SPDX-License-Identifier: Apache-2.0

package node

import (
	"log/slog"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/wire"
)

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

func logShortage(log *slog.Logger, err error) {
	log.Error("out of open files or memory: storage waits and stays online; raise the limit (ulimit -n, LimitNOFILE) or free memory", "error", err)
}

// coordEvents logs events of group coordinators.
func coordEvents(log *slog.Logger) coord.Events {
	return coord.Events{
		Loaded: func(p int32, records int64, took time.Duration) {
			log.Debug("group coordinator loaded", "partition", p, "records", records, "took", took)
		},
		LoadFailed: func(p int32, err error) {
			log.Error("group coordinator cannot load its partition", "partition", p, "error", err)
		},
		BadRecord: func(p int32, offset int64, err error) {
			log.Error("unreadable group record was passed over", "partition", p, "offset", offset, "error", err)
		},
		WriteError: func(p int32, err error) {
			log.Warn("group coordinator cannot write", "partition", p, "error", err)
		},
		Note: func(_ int32, n coord.Note) {
			log.Info(n.Text, "group", n.Subject, "member", n.Member, "generation", n.Generation, "reason", n.Reason)
		},
	}
}

// wireEvents logs connections that were closed because of what the client sent.
func (n *Node) wireEvents() func(wire.Event) {
	log := n.logs.Logger(logWire)
	failures := &handshakeFailures{log: log}
	disconnects := &disconnectLog{log: log}
	return func(e wire.Event) {
		failures.add(e)
		disconnects.add(e)
		if e.Kind == wire.SessionOver {
			n.metrics.SessionExpired(e.Listener)
		}
		log.Debug("connection event", "kind", e.Kind, "listener", e.Listener, "remote", e.Remote,
			"client_id", e.ClientID, "key", e.Key, "version", e.Version, "error", e.Err)
	}
}
