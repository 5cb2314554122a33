// SPDX-License-Identifier: Apache-2.0

package config

import "time"

// Tier has the settings of tiered storage, and of the uploads for backups.
type Tier struct {
	Enabled bool // topics may be tiered
	Backup  bool
	Store   ObjectStore

	Interval        time.Duration // between rounds of uploads and retention
	FetchWait       time.Duration
	ListOffsetsWait time.Duration
	// The numbers of concurrent requests to the store, and of reads that may wait for one.
	Uploads, Deletions, Reads, PendingReads int
	CopyBytesPerSecond, FetchBytesPerSecond int64
	CacheBytes                              int64 // -1: a share of the volume
	// FollowersSkipUploaded: an empty follower begins at the last segment boundary that is uploaded.
	FollowersSkipUploaded bool
}

// tier sets b.Tier. Gregor's own settings have precedence over those of a plugin.
func (s *Settings) tier(b *Broker) error {
	b.Tier = Tier{
		Enabled: s.flag("remote.log.storage.system.enable"), Backup: s.flag("gregor.backup.enable"),
		Interval:  s.ms("remote.log.manager.task.interval.ms"),
		FetchWait: s.ms("remote.fetch.max.wait.ms"), ListOffsetsWait: s.int32ms("remote.list.offsets.request.timeout.ms"),
		Uploads:   s.int("remote.log.manager.copier.thread.pool.size"),
		Deletions: s.int("remote.log.manager.expiration.thread.pool.size"),
		Reads:     s.int("remote.log.reader.threads"), PendingReads: s.int("remote.log.reader.max.pending.tasks"),
		CopyBytesPerSecond:    s.long("remote.log.manager.copy.max.bytes.per.second"),
		FetchBytesPerSecond:   s.long("remote.log.manager.fetch.max.bytes.per.second"),
		CacheBytes:            s.long("gregor.tier.cache.bytes"),
		FollowersSkipUploaded: s.flag("follower.fetch.last.tiered.offset.enable"),
		Store:                 s.writtenStore(TierStorePrefix),
	}
	if err := s.translatePlugin(&b.Tier); err != nil {
		return err
	}
	return b.Tier.Store.complete()
}
