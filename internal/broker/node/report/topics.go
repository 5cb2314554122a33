// SPDX-License-Identifier: Apache-2.0

package report

import (
	"slices"

	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// bucketCache has the topics of the last report for a client to which no ACLs apply. It is immutable.
type bucketCache [activity.Buckets]*cachedBucket

type cachedBucket struct {
	activity.Bucket
	damage  []activity.Damage
	version int64 // from bucketVersions, taken before the replicas were read
}

// AddTopics opens no log. For a background request it reads only the buckets that have changed since the last report,
// unless ACLs apply to the client.
func (r *Reporter) AddTopics(report *activity.Report, rights *acl.Rights, background bool, pace *Pacer) (damage []activity.Damage) {
	inv, unrestricted := r.currentInventory(), rights == nil || rights.Super()
	last, next := inv.cache.Load(), new(bucketCache)
	reader := bucketReader{metrics: r.cfg.Metrics, rights: rights, dirs: r.cfg.Table.Dirs()}
	for i, version := range r.bucketVersions(inv) {
		var b *cachedBucket
		// Damage can end without a new version, as when an operator removes truncated records.
		unchanged := last != nil && last[i].version == version && len(last[i].damage) == 0
		if background && unrestricted && unchanged {
			b, next[i] = last[i], last[i]
		} else {
			pace.step()
			b = reader.read(inv.buckets[i])
			if unrestricted {
				next[i] = &cachedBucket{b.Clone(), b.damage, version}
			}
		}
		report.AddBucket(i, b.Bucket)
		damage = append(damage, b.damage...)
	}
	if unrestricted {
		inv.cache.Store(next)
	}
	return damage[:min(len(damage), maxReported)]
}

// bucketVersions adds up the versions and the bytes read of each bucket's topics.
func (r *Reporter) bucketVersions(inv *inventory) (sums [activity.Buckets]int64) {
	for i, topics := range &inv.buckets {
		for _, t := range topics {
			sums[i] += int64(t.version.Observe())
		}
	}
	for topic, bytes := range r.cfg.Metrics.AllBytesRead {
		sums[activity.BucketOf(topic)] += bytes
	}
	return sums
}

// bucketReader reuses its memory for the buckets of one report.
type bucketReader struct {
	metrics *metrics.Metrics
	rights  *acl.Rights
	dirs    []*storage.Dir
	figures []replicaFigures
	entry   activity.Topic
	bucket  cachedBucket
}

// replicaFigures are those that a first pass reads. Its loops are short, so that their cache misses overlap.
type replicaFigures struct {
	log                      *storage.Log // nil: offline
	dir                      *storage.Dir
	highWatermark, end, size int64
}

func (r *bucketReader) readFigures(topics []inventoryTopic) []replicaFigures {
	r.figures = r.figures[:0]
	for _, t := range topics {
		for _, p := range t.replicas {
			r.figures = append(r.figures, replicaFigures{log: p.Log(), highWatermark: p.HighWatermark()})
		}
	}
	for i := range r.figures {
		if f := &r.figures[i]; f.log != nil {
			f.dir = f.log.Dir()
			f.end = f.log.End()
			f.size = f.log.Size()
		}
	}
	return r.figures
}

// read returns a bucket without a version, which is valid until the next call.
func (r *bucketReader) read(topics []inventoryTopic) *cachedBucket {
	b, rest := &r.bucket, r.readFigures(topics)
	b.Reset()
	b.damage = nil
	for _, t := range topics {
		figures := rest[:len(t.replicas)]
		rest = rest[len(t.replicas):]
		if !r.rights.May(acl.Topic, acl.Describe, t.name) {
			continue
		}
		e := &r.entry
		*e = activity.Topic{Name: t.name, BytesRead: r.metrics.BytesRead(t.name), Retention: activity.Unknown, Replicas: e.Replicas[:0]}
		for i, p := range t.replicas {
			f := &figures[i]
			if f.log == nil {
				continue
			}
			if len(e.Replicas) == 0 && r.rights.May(acl.Topic, acl.DescribeConfigs, t.name) {
				e.Retention = reportedRetention(p.Config())
			}
			e.Replicas = append(e.Replicas, p.reported(f, r.dirs))
			b.damage = appendDamage(b.damage, p.Partition)
		}
		if len(e.Replicas) > 0 {
			b.AddTopic(e)
		}
	}
	return b
}

func (r inventoryReplica) reported(f *replicaFigures, dirs []*storage.Dir) activity.Replica {
	x := activity.Replica{
		Partition: r.index, Dir: int16(slices.Index(dirs, f.dir)), Start: activity.Unknown, Stable: activity.Unknown, End: f.end,
		Size: f.size,
	}
	if r.leads { // what is read later must not overtake the end
		x.Start = min(r.LogStart(), f.highWatermark)
		x.Stable = min(r.LastStable(), f.highWatermark)
		x.End = f.highWatermark
		x.BelowMinISR = r.underReplicated && r.Status().UnderMin
		x.EndUnknown = r.EndUnknown()
	}
	return x
}

// CachedBucket returns the cached bucket of a topic, which changes when it is read again. It is for tests.
func (r *Reporter) CachedBucket(topic string) *activity.Bucket {
	inv := r.inventory.Load()
	if inv == nil {
		return nil
	}
	return &inv.cache.Load()[activity.BucketOf(topic)].Bucket
}
