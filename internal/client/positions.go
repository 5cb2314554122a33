// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
)

// Start is where a consumer begins in a partition without a committed offset.
type Start struct {
	Offset kgo.Offset
	// List finds Offset in each partition; nil where there is none to find.
	List func(ctx context.Context, a *kadm.Client, topics ...string) (kadm.ListedOffsets, error)
}

// AtStart begins with the oldest record.
func AtStart() Start {
	return Start{kgo.NewOffset().AtStart(), func(ctx context.Context, a *kadm.Client, topics ...string) (kadm.ListedOffsets, error) {
		return a.ListStartOffsets(ctx, topics...)
	}}
}

// AtEnd begins with what comes next; for readers of committed records that is
// the first record of the oldest open transaction.
func AtEnd(committed bool) Start {
	return Start{kgo.NewOffset().AtEnd(), func(ctx context.Context, a *kadm.Client, topics ...string) (kadm.ListedOffsets, error) {
		if committed {
			return a.ListCommittedOffsets(ctx, topics...)
		}
		return a.ListEndOffsets(ctx, topics...)
	}}
}

// Since begins with the first record of that time or a later one.
func Since(t time.Time) Start {
	return Start{kgo.NewOffset().AfterMilli(t.UnixMilli()),
		func(ctx context.Context, a *kadm.Client, topics ...string) (kadm.ListedOffsets, error) {
			return a.ListOffsetsAfterMilli(ctx, t.UnixMilli(), topics...)
		}}
}

// AtOffset begins at an offset, or at the end of the log that is nearer.
func AtOffset(n int64) Start {
	return Start{kgo.NewOffset().At(n), func(ctx context.Context, a *kadm.Client, topics ...string) (kadm.ListedOffsets, error) {
		starts, err := a.ListStartOffsets(ctx, topics...)
		if err != nil {
			return nil, err
		}
		ends, err := a.ListEndOffsets(ctx, topics...)
		if err != nil {
			return nil, err
		}
		starts.Each(func(s kadm.ListedOffset) {
			end, found := ends.Lookup(s.Topic, s.Partition)
			if !found {
				end.Err = kerr.LeaderNotAvailable
			}
			s.Offset, s.Err = min(max(n, s.Offset), end.Offset), cmp.Or(s.Err, end.Err)
			starts[s.Topic][s.Partition] = s
		})
		return starts, nil
	}}
}

// unknownEndWait is how long ListChosen waits for the end of a partition. After an ordinary election, that takes a few fetches.
const unknownEndWait = 5 * time.Second

// ListChosen returns the offset of the position in each chosen partition. Other partitions may be unavailable. A chosen partition
// whose leader does not know its end is left out after a short wait, because on full disks that can last until the topic is trimmed.
func (s Start) ListChosen(ctx context.Context, a *kadm.Client, chosen []TopicPartition) (map[TopicPartition]int64, error) {
	for deadline := time.Now().Add(unknownEndWait); ; {
		listed, failed := s.List(ctx, a, TopicsOf(chosen)...)
		offsets := map[TopicPartition]int64{}
		for _, tp := range chosen {
			o, found := listed.Lookup(tp.Topic, tp.Partition)
			switch {
			case !found && failed != nil:
				return nil, failed
			case !found:
				return nil, kerr.LeaderNotAvailable
			case o.Err == nil:
				offsets[tp] = o.Offset
			case !errors.Is(o.Err, kerr.OffsetNotAvailable):
				return nil, o.Err
			}
		}

		if len(offsets) == len(chosen) || time.Now().After(deadline) {
			return offsets, nil
		}
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// Positions are the offsets that a group's member has read up to, and commits,
// as Java's consumer does: behind markers of transactions, which take offsets
// and are no records, and where reading began in a partition that had nothing
// to read. Franz-go commits records only: a second run would begin elsewhere,
// and a group would lag for ever behind a transaction.
//
// The client keeps control records for this: whoever polls passes them to Read
// and does nothing else with them. Nil Positions commit nothing.
type Positions struct {
	start Start
	every time.Duration // between commits

	mu        sync.Mutex // guards all below
	cl        *kgo.Client
	assigned  bool
	at        map[string]map[int32]kgo.EpochOffset // of every partition held; -1 while not known
	changed   bool                                 // since the last commit
	committed time.Time
}

// NewPositions begins where start says and commits every so often.
func NewPositions(start Start, every time.Duration) *Positions {
	return &Positions{start: start, every: every, at: map[string]map[int32]kgo.EpochOffset{}, committed: time.Now()}
}

// Options make a group's client work for p. A caller with callbacks of its own
// for revoked and lost partitions sets them afterwards and calls Revoked and
// Lost in them.
func (p *Positions) Options() []kgo.Opt {
	return []kgo.Opt{
		kgo.DisableAutoCommit(), kgo.KeepControlRecords(),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), // It is negative, so begin can tell it from a commit.
		kgo.ConsumeResetOffset(p.start.Offset),
		kgo.OnOffsetsFetched(func(_ context.Context, cl *kgo.Client, _ *kmsg.OffsetFetchResponse) error {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.cl = cl
			return nil
		}),
		kgo.AdjustFetchOffsetsFn(p.begin),
		kgo.OnPartitionsAssigned(p.Assigned), kgo.OnPartitionsRevoked(p.Revoked), kgo.OnPartitionsLost(p.Lost),
	}
}

// begin finds the first position in partitions that were just assigned.
func (p *Positions) begin(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	p.mu.Lock()
	cl := p.cl
	p.mu.Unlock()
	var topics []string
	for t, parts := range offsets {
		for _, o := range parts {
			if o.EpochOffset().Offset < 0 {
				topics = append(topics, t)
				break
			}
		}
	}
	var listed kadm.ListedOffsets
	if len(topics) > 0 && p.start.List != nil {
		var err error
		if listed, err = p.start.List(ctx, kadm.NewClient(cl), topics...); err != nil && ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for t, parts := range offsets {
		if p.at[t] == nil {
			p.at[t] = map[int32]kgo.EpochOffset{}
		}
		for n, o := range parts {
			at := o.EpochOffset()
			if at.Offset < 0 {
				if l, ok := listed.Lookup(t, n); ok && l.Err == nil && l.Offset >= 0 {
					at, p.changed = kgo.EpochOffset{Epoch: l.LeaderEpoch, Offset: l.Offset}, true
					o = kgo.NewOffset().At(l.Offset)
				} else {
					o = p.start.Offset // The client finds the offset, and the first record sets the position.
				}
			}
			parts[n], p.at[t][n] = o, at
		}
	}
	return offsets, nil
}

// Assigned notes that the group gave out its partitions: maybe none to us.
func (p *Positions) Assigned(context.Context, *kgo.Client, map[string][]int32) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.assigned = true
}

// Revoked commits before other members take the partitions over.
func (p *Positions) Revoked(ctx context.Context, cl *kgo.Client, lost map[string][]int32) {
	_ = p.Commit(ctx, cl) // After a failure the next owner begins at the previous commit, so nothing is skipped.
	p.Lost(ctx, cl, lost)
}

// Lost forgets partitions that are other members' already.
func (p *Positions) Lost(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for t, parts := range lost {
		for _, n := range parts {
			delete(p.at[t], n)
		}
	}
}

// Read moves a position behind r, and tells whether r is a record of the
// topic's producers and not a transaction's marker.
func (p *Positions) Read(r *kgo.Record) bool {
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		if at, held := p.at[r.Topic][r.Partition]; held && at.Offset <= r.Offset {
			p.at[r.Topic][r.Partition], p.changed = kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}, true
		}
	}
	return !r.Attrs.IsControl()
}

// Held gives the positions of the partitions that this member has, and whether
// the group gave out any yet.
func (p *Positions) Held() (at map[string]map[int32]int64, assigned bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at = map[string]map[int32]int64{}
	for t, parts := range p.at {
		for n, o := range parts {
			if at[t] == nil {
				at[t] = map[int32]int64{}
			}
			at[t][n] = o.Offset
		}
	}
	return at, p.assigned
}

// CommitDue commits when the time for it has come. Call it between polls.
func (p *Positions) CommitDue(ctx context.Context, cl *kgo.Client) {
	if p == nil {
		return
	}
	p.mu.Lock()
	due := time.Since(p.committed) >= p.every
	p.mu.Unlock()
	if due {
		soon, cancel := context.WithTimeout(ctx, 5*time.Second) // A rebalance delays commits.
		defer cancel()
		_ = p.Commit(soon, cl) // The next commit tries again, and CommitLast reports its failure.
	}
}

// Commit commits what changed.
func (p *Positions) Commit(ctx context.Context, cl *kgo.Client) error {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for t, parts := range p.at {
		for n, o := range parts {
			if o.Offset >= 0 && p.changed {
				if offsets[t] == nil {
					offsets[t] = map[int32]kgo.EpochOffset{}
				}
				offsets[t][n] = o
			}
		}
	}
	p.changed = false
	p.committed = time.Now()
	p.mu.Unlock()
	if len(offsets) == 0 {
		return nil
	}
	var failed error
	cl.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		failed = err
		if err != nil {
			return
		}
		for _, t := range resp.Topics {
			for _, n := range t.Partitions {
				if err := kerr.ErrorForCode(n.ErrorCode); err != nil && failed == nil {
					failed = fmt.Errorf("%s-%d: %w", t.Topic, n.Partition, WithMessage(err, nil))
				}
			}
		}
	})
	if failed != nil {
		p.mu.Lock()
		p.changed = true
		p.mu.Unlock()
	}
	return failed
}

// CommitLast commits for the last time, for a tool that ends, whatever ended it.
func (p *Positions) CommitLast(ctx context.Context, warnings io.Writer, cl *kgo.Client) {
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	if err := p.Commit(last, cl); err != nil {
		fmt.Fprintf(warnings, "cannot commit the group's position: %s\n", err)
	}
}

// Hold names the partitions of a consumer without a group, with where it begins
// in each.
func (p *Positions) Hold(at map[string]map[int32]int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.assigned = true
	for t, parts := range at {
		p.at[t] = map[int32]kgo.EpochOffset{}
		for n, o := range parts {
			p.at[t][n] = kgo.EpochOffset{Epoch: -1, Offset: o}
		}
	}
}
