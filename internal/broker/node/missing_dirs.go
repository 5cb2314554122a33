// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"slices"

	"gregor/internal/broker/api/admin"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/meta/schema"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/storage"
)

// logEmptiedDirs logs the directories that are missing or empty, apart from those in logged.
func (h *replicaHost) logEmptiedDirs(logged []string) {
	for _, path := range h.dirs.Emptied() {
		if !slices.Contains(logged, path) {
			h.log.Warn("a directory that this node had before is missing or empty; unless its disk was replaced, "+
				"stop the node and mount the disk", "dir", path)
		}
	}
}

// rememberDirs does not fail the start, because a node must start on a full disk too.
func (h *replicaHost) rememberDirs(lacking []meta.UUID) {
	if err := h.dirs.Remember(lacking); err != nil {
		h.log.Warn("the list of this node's directories is not stored, so a missing directory may not be named by its path", "error", err)
	}
}

// noteMissingDirs names the directories that the metadata knows, and that this broker lacks.
func (h *replicaHost) noteMissingDirs() {
	missing := h.table.MissingDirs()
	if len(missing) == 0 {
		return
	}

	var ids []meta.UUID
	for _, d := range missing {
		ids = append(ids, d.ID)
	}
	logged := h.dirs.Emptied()
	h.rememberDirs(ids)
	h.logEmptiedDirs(logged)

	for _, d := range missing {
		attrs := []any{"dir", h.dirs.PathOf(d.ID), "directory_id", meta.FormatUUID(d.ID)}
		if len(d.HeldBack) == 0 {
			h.log.Warn("a log directory is missing; its replicas get new logs, and copy what other brokers have",
				append(attrs, "replicas", d.Copying+len(d.NeedRoom))...)
			continue
		}
		if len(d.Found) > 0 {
			h.log.Error("a log directory is missing, and another directory has logs of its replicas; "+
				"they are held back until another broker leads them or they are adopted; see gregor cluster status",
				append(attrs, "replicas", len(d.Found), "found_in", d.FoundIn, "unclean_stop", h.dirs.StoppedUncleanly(d.ID))...)
			continue
		}
		command := fmt.Sprintf("gregor cluster accept-directory-loss %d %s", h.live.Broker().NodeID, meta.FormatUUID(d.ID))
		h.log.Error("a log directory is missing; its replicas are held back until another broker leads them or the directory returns",
			append(attrs, "replicas", len(d.HeldBack), "only_if_lost_permanently", command)...)
	}
}

// logGivenUp implements replica.Config.GivenUp.
func (h *replicaHost) logGivenUp(dir meta.UUID, name storage.Name, foundIn string) {
	if foundIn != "" {
		h.log.Error("a partition continues with a log that is outside its missing log directory and may be an older copy, "+
			"because its topic has unclean.leader.election.enable", "topic", name.Topic, "partition", name.Partition, "found_in", foundIn)
		return
	}
	h.log.Error("a partition continues without its only complete replica, which is in a missing log directory, "+
		"because its topic has unclean.leader.election.enable", "topic", name.Topic, "partition", name.Partition,
		"dir", h.dirs.PathOf(dir), "directory_id", meta.FormatUUID(dir))
}

// standsIn implements replica.Config.StandsIn.
func (h *replicaHost) standsIn() func(*storage.Dir) bool {
	awaited := h.table.AwaitedDirs()
	return func(d *storage.Dir) bool { return h.dirs.StandsIn(d, awaited) }
}

// allowsUnclean implements replica.Config.AllowsUnclean.
func (h *replicaHost) allowsUnclean(img *meta.Image, topic string) bool {
	return plan.AllowsUncleanElection(img, topic, plan.Env{Schema: schema.Schema{Live: h.live}})
}

// holdsOnlyCopy implements logdirs.Config.HoldsOnlyCopy. It judges by the metadata on this node's disk,
// which may be old. A wrong answer loses nothing, because the current metadata decides what is held back.
func (h *replicaHost) holdsOnlyCopy(id meta.UUID) bool {
	stored, err := quorum.ReadSalvage(h.fs, h.entry.MetadataPath())
	return err == nil && plan.HoldsOnlyCopy(stored.Image, h.live.Broker().NodeID, id, plan.Env{Schema: schema.Schema{Live: h.live}})
}

// holdsSingleReplica implements logdirs.Config.HoldsSingleReplica, by the same metadata as holdsOnlyCopy.
func (h *replicaHost) holdsSingleReplica(id meta.UUID) bool {
	stored, err := quorum.ReadSalvage(h.fs, h.entry.MetadataPath())
	if err != nil {
		return false
	}

	self := h.live.Broker().NodeID
	for topic, i := range stored.Image.Hosted(self) {
		if p := topic.Partition(i); len(p.Replicas) == 1 && p.Dir(self) == id {
			return true
		}
	}
	return false
}

// hasAnyTopic implements logdirs.Config.HasAnyTopic, by the same metadata as holdsOnlyCopy.
func (h *replicaHost) hasAnyTopic(ids []meta.UUID) bool {
	stored, err := quorum.ReadSalvage(h.fs, h.entry.MetadataPath())
	return err == nil && slices.ContainsFunc(ids, func(id meta.UUID) bool { return stored.Image.TopicByID(id) != nil })
}

func (h *replicaHost) missingDirs() admin.MissingDirs {
	return admin.MissingDirs{
		List: h.table.MissingDirs, Accept: h.acceptDirectoryLoss, Adopt: h.adoptFoundLogs, StoppedUncleanly: h.dirs.StoppedUncleanly,
		CheckAbsent: func(logs []storage.Name) error { return h.dirs.CheckAbsent(logs, takeover.HomeName) },
	}
}

// adoptFoundLogs lets the replicas of a missing directory use their logs in other directories.
func (h *replicaHost) adoptFoundLogs(id meta.UUID) error {
	adopted, err := h.table.AdoptFound(id)
	if len(adopted) > 0 {
		h.log.Warn("replicas of a missing log directory have adopted their logs in other directories",
			"dir", h.dirs.PathOf(id), "directory_id", meta.FormatUUID(id), "replicas", len(adopted))
	}
	return err
}

// hasReplicasToCopy tells whether a missing directory has a replica without a log whose partition has other replicas.
func (h *replicaHost) hasReplicasToCopy(id meta.UUID) bool {
	isReplicated := func(name storage.Name) bool {
		p := h.image.Load().Partition(name.Topic, name.Partition)
		return p != nil && len(p.Replicas) > 1
	}
	for _, d := range h.table.MissingDirs() {
		if d.ID == id {
			return len(d.NeedRoom) > 0 || slices.ContainsFunc(d.HeldBack, isReplicated)
		}
	}
	return false
}

// acceptDirectoryLoss gives up the records in a missing directory. The path stays unused until the
// next start unless copies need it, because the operator may not have mounted a new disk yet.
func (h *replicaHost) acceptDirectoryLoss(id meta.UUID) error {
	if h.hasReplicasToCopy(id) {
		h.logRoomSearch(nil, h.useNewDisk(id)) // The partitions without a leader must not wait for a disk that cannot be used.
	}

	released, err := h.table.AcceptLoss(id)
	if len(released) > 0 {
		h.log.Warn("the loss of a log directory is accepted; its replicas have new logs",
			"dir", h.dirs.PathOf(id), "directory_id", meta.FormatUUID(id), "replicas", len(released))
	}
	return err
}
