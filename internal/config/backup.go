// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"
)

// Backup has the settings of backup points. Whether they are taken is in Tier.
type Backup struct {
	Interval  time.Duration // 0: only on request
	Retention time.Duration
	// The topics of services, which a point reads in a certain order.
	ConnectTopics []string
	SchemasTopic  string

	// Store gets a copy of each point with all that it needs, and RestoreStore is only read. Their URLs may be "".
	Store, RestoreStore ObjectStore
	// VerifyInterval is the pause between two readings of all objects of the points.
	VerifyInterval       time.Duration
	VerifyBytesPerSecond int64 // 0: they are not read
}

// The settings of the further stores have these prefixes.
const (
	backupStorePrefix  = "gregor.backup."
	restoreStorePrefix = "gregor.restore."
)

var backupRows = slices.Concat(
	pointRows,
	storeRows(backupStorePrefix, "Second store, which gets a copy of each backup point with all its records. "+
		"Empty: backups are only in the store of `gregor.tier.url`."),
	storeRows(restoreStorePrefix, "Further store in which `gregor restore` looks for the points of other clusters. It is only read."),
)

var pointRows = []Property{
	{
		Name: "gregor.backup.connect.topics", Type: List, Default: "connect-configs,connect-offsets,connect-status", Importance: Low,
		Mode: ClusterWide,
		Doc:  "Topics of Connect workers, besides those of the workers in this broker. A backup point reads them before all other topics, and `gregor restore --all` restores them only with `--connect`.",
	},
	{
		Name: "gregor.backup.interval.ms", Type: Long, Default: "900000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How often a backup point is taken if `gregor.backup.enable` is on. With 0 only `gregor backup now` takes one.",
	},
	{
		Name: "gregor.backup.retention.ms", Type: Long, Default: "604800000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How long a backup point is kept. The newest complete one never expires.",
	},
	{
		Name: "gregor.backup.schemas.topic", Type: String, Default: "_schemas", Importance: Low, Mode: ClusterWide,
		Doc: "Topic of the schema registry, unless the registry in this broker names another. A backup point reads it after all other topics.",
	},
	{
		Name: "gregor.backup.verify.bytes.per.second", Type: Long, Default: "8388608", Importance: Low, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How fast one broker of the cluster reads the objects of backup points to find damage. With 0 only their existence and sizes are checked.",
	},
	{
		Name: "gregor.backup.verify.interval.ms", Type: Long, Default: "86400000", Importance: Low, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "Pause between two readings of all objects of the backup points.",
	},
}

// backup sets b.Backup. It needs b.Tier.
func (s *Settings) backup(b *Broker) error {
	b.Backup = s.points()
	b.Backup.Store = s.writtenStore(backupStorePrefix)
	if err := b.Backup.Store.complete(); err != nil {
		return err
	}
	b.Backup.RestoreStore = s.writtenStore(restoreStorePrefix)
	if err := b.Backup.RestoreStore.complete(); err != nil {
		return err
	}

	own, first := b.Backup.Store, b.Tier.Store
	if own.URL != "" && (first.URL == "" || (own.URL == first.URL && own.Directory != "")) {
		return errors.New("gregor.backup.url is for a second store beside that of gregor.tier.url; with one store, set only gregor.tier.url")
	}
	return nil
}

// AllTopicDefaults returns the values of a topic without settings of its own, by topic property.
func (b *Broker) AllTopicDefaults() map[string]string { return maps.Clone(b.topicDefaults) }

func (s *Settings) points() Backup {
	b := Backup{
		Interval: s.ms("gregor.backup.interval.ms"), Retention: s.ms("gregor.backup.retention.ms"),
		VerifyInterval: s.ms("gregor.backup.verify.interval.ms"), VerifyBytesPerSecond: s.long("gregor.backup.verify.bytes.per.second"),
		SchemasTopic: cmp.Or(s.Service("registry")["kafkastore.topic"], s.text("gregor.backup.schemas.topic")),
	}
	b.ConnectTopics = append(b.ConnectTopics, s.list("gregor.backup.connect.topics")...)
	worker := s.Service("connect")
	for _, setting := range []string{"config.storage.topic", "offset.storage.topic", "status.storage.topic"} {
		if name := worker[setting]; name != "" {
			b.ConnectTopics = append(b.ConnectTopics, name)
		}
	}
	return b
}
