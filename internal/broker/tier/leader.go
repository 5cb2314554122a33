// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/broker/tier/plan"
)

// ledPartition is a partition in one leader epoch of this broker. Nothing of it is carried over to another epoch.
type ledPartition struct {
	partition *replica.Partition
	id        meta.PartitionID
	dir       plan.Dir
	epoch     int32
	ctx       context.Context //nolint:containedctx // It ends when a round finds that the epoch has ended.
	end       context.CancelFunc

	manifest atomic.Pointer[plan.Manifest] // the last that was loaded or committed
	queued   bool                          // in Service.queue or with a worker; guarded by Service.mu

	// permitted is the highest offset up to which stalled uploads have let the log be compacted in this epoch.
	permitted atomic.Int64
	// incomplete is the sequence of the pointer whose copy lacks records that have returned to the log, or 0.
	incomplete atomic.Int64

	// turn is a lock, as a channel of capacity 1, for the fields below it and for writing manifests.
	turn     chan struct{}
	uploaded plan.Change // entries that wait for their commit
	deleted  map[meta.ObjectName]bool
	compared time.Time // when the store last showed no lost commits
	swept    time.Time // when abandoned objects were last looked for
	unswept  bool      // a manifest was committed since

	// uncheckable has the objects whose timestamps could not be read, and when. It belongs to the holder of Service.checkingTimes.
	uncheckable map[meta.ObjectName]time.Time

	mu     sync.Mutex // a leaf
	report partitionReport
}

// partitionReport is what the status and the metrics show.
type partitionReport struct {
	upkeep, retention failure
	dueSince          time.Time // since when there have been uploads to do
	lagSegments       int
	lagBytes          int64
	undeleted         int // removed objects that could be deleted
	// settled is the pointer for which upkeep found nothing left to do, and settledPoint the oldest backup point then.
	settled      meta.Pointer
	settledPoint int64
	hasSettled   bool
}

// failure is the last error of something that is tried again.
type failure struct {
	err   error
	since time.Time
}

// set returns whether the failure is new.
func (f *failure) set(err error, now time.Time) (began bool) {
	began = err != nil && f.err == nil
	if began {
		f.since = now
	}
	f.err = err
	return began
}

func (l *ledPartition) update(change func(*partitionReport)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(&l.report)
}

func (l *ledPartition) reported() partitionReport {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.report
}

func (l *ledPartition) leads() bool {
	epoch, leads := l.partition.LeaderEpoch()
	return leads && epoch == l.epoch
}

// takeTurn waits for the turn. The returned context also ends with the leader epoch.
func (l *ledPartition) takeTurn(ctx context.Context) (_ context.Context, release func(), err error) {
	select {
	case l.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(l.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
		<-l.turn
	}, nil
}

// change returns the proposal of a pointer that follows that of a view.
func (l *ledPartition) change(v *view, next meta.Pointer) metaplan.PointerChange {
	next.Sequence = v.pointer.Sequence + 1
	return metaplan.PointerChange{PartitionID: l.id, LeaderEpoch: l.epoch, Pointer: next, Point: v.image.LastPoint()}
}

// leading returns the state of a partition in the present leader epoch.
func (s *Service) leading(p *replica.Partition) (*ledPartition, error) {
	epoch, leads := p.LeaderEpoch()
	if !leads {
		return nil, kerr.NotLeaderForPartition
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.led[p]
	switch {
	case old == nil:
	case old.epoch == epoch:
		return old, nil
	case old.epoch > epoch:
		return nil, kerr.NotLeaderForPartition
	default:
		old.end()
	}
	id := meta.PartitionID{Topic: p.ID(), Index: p.Index()}
	l := &ledPartition{partition: p, id: id, dir: s.dir(id), epoch: epoch, turn: make(chan struct{}, 1)}
	l.ctx, l.end = context.WithCancel(s.ctx)
	s.led[p] = l
	return l, nil
}

// leadingIn is leading for a partition by its id, in a given leader epoch.
func (s *Service) leadingIn(id meta.PartitionID, epoch int32) (*ledPartition, error) {
	p := s.cfg.Table().ByID(id.Topic, id.Index)
	if p == nil {
		return nil, kerr.NotLeaderForPartition
	}
	l, err := s.leading(p)
	if err == nil && l.epoch != epoch {
		return nil, kerr.NotLeaderForPartition
	}
	return l, err
}

// forgetDeposed ends the work on partitions whose leader epoch has ended here.
func (s *Service) forgetDeposed(img *meta.Image) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, l := range s.led {
		// A leader refuses requests for a moment while its log is emptied, so the metadata decides.
		t := img.TopicByID(l.id.Topic)
		if !l.leads() && (t == nil || t.Partition(l.id.Index) == nil || t.Partition(l.id.Index).LeaderEpoch != l.epoch) {
			l.end()
			delete(s.led, p)
		}
	}
}

func (s *Service) allLed() []*ledPartition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.led))
}

// view is everything that a decision about a partition depends on.
type view struct {
	image    *meta.Image
	pointer  meta.Pointer
	manifest *plan.Manifest // that of the pointer; nil: it is not loaded
	policy   plan.Policy
	log      *storage.Log
	local    *plan.Local
}

func policyOf(img *meta.Image, p *replica.Partition) plan.Policy {
	c := p.Config()
	return plan.Policy{
		Tiered: c.Remote.Tiered, Backup: c.Remote.Backup, Compacted: c.Log.Compact, CopyDisabled: c.Remote.CopyDisabled,
		Restoring: img.Restoring(p.ID()), RetentionMs: c.RetentionMs, RetentionBytes: c.RetentionBytes,
		CopyLagMs: c.Remote.CopyLagMs, CopyLagBytes: c.Remote.CopyLagBytes, AheadMs: c.Rules.AfterMax,
		CompactionLagMs: c.Log.MaxCompactionLag.Milliseconds(),
	}
}

// view reads the state of a partition. It does not use the store.
func (s *Service) view(l *ledPartition) (*view, error) {
	p, log := l.partition, l.partition.Log()
	if log == nil {
		return nil, kerr.KafkaStorageError
	}
	if err := p.CheckComplete(); err != nil { // The other replicas would delete what an upload lacks.
		return nil, err
	}
	// The local start comes before the pointer, which a local deletion then cannot have overtaken.
	local := &plan.Local{Start: log.Start(), Stable: p.LastStable()}
	v := &view{image: s.cfg.Image(), log: log, local: local}
	v.pointer, _ = v.image.Pointer(l.id.Topic, l.id.Index)
	if tiered := p.Tiered(); tiered != nil && tiered.Sequence > v.pointer.Sequence {
		v.pointer = *tiered // Partitions get a change a moment before the image is published.
	}
	v.policy = policyOf(v.image, p)
	if v.policy.Backup {
		// The partition's pointer is what bounds the cleaner, and it may be ahead of the image.
		local.CleanedBeyondCopy = s.cfg.Cleaned(log) > max(v.pointer.End, p.UploadedEnd())
		// The topic may no longer be compacted. Its copy must still begin whole, because a shorter one would be dropped again.
		v.policy.Compacted = v.policy.Compacted || (local.CleanedBeyondCopy && !v.policy.Tiered)
		if s.cfg.Returned(log) {
			l.incomplete.CompareAndSwap(0, v.pointer.Sequence)
			local.MissingInCopy = l.incomplete.Load() == v.pointer.Sequence
		}
	}
	if m := l.manifest.Load(); m != nil && m.Name == v.pointer.Manifest {
		v.manifest = m
		if len(m.Entries) > 0 {
			local.CopiedAt = m.Entries[0].Uploaded
		}
	} else if v.pointer.Manifest.IsZero() {
		v.manifest = &plan.Manifest{Name: v.pointer.Manifest}
	}
	local.HighWatermark = p.HighWatermark()
	if err := readLog(log, v.pointer.Mode, local); err != nil {
		return nil, err
	}
	if !l.leads() { // Otherwise the log may have been truncated meanwhile.
		return nil, kerr.NotLeaderForPartition
	}
	return v, nil
}

// viewedLog is what readLog uses of a storage.Log.
type viewedLog interface {
	Segments() ([]storage.SegmentInfo, error)
	Epochs() []epoch.Entry
	Start() int64
	End() int64
}

// readLog completes local, whose Start was read before the pointer that has the mode.
func readLog(log viewedLog, mode meta.PointerMode, local *plan.Local) error {
	segments, err := log.Segments()
	if err != nil {
		return err
	}
	for _, info := range segments {
		segment := plan.Segment{
			Range: plan.Range{First: info.Base, Next: info.Next}, Bytes: info.Bytes, Time: info.MaxTimestamp, Rolled: !info.Active,
		}
		if segment.Time < 0 {
			segment.Time = info.LastModified.UnixMilli()
		}
		local.Segments = append(local.Segments, segment)
	}
	local.Epochs = log.Epochs()
	if mode != meta.ModeTiered {
		// Retention does not heed such a pointer, and Segments has waited for a round that was under way. An earlier start would
		// give the first tiered pointer offsets that are in neither tier, and might lie below the epochs.
		local.Start = log.Start()
	}
	local.End = log.End()
	return nil
}
