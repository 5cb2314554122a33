// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/testing/sim/logmodel"
)

// drawQuery draws a read of a key that the log usually has.
func drawQuery(d dice, l *logmodel.Log) extension.KeyQuery {
	q := extension.KeyQuery{
		Key: []byte("k1"), Backward: d.oneIn(2), Limit: pick(d, 0, int32(d.scale(1, 30))),
		Before: pick(d, extension.ToEnd, extension.ToEnd, d.Int64N(l.End()+1)),
	}
	if l.End() > 0 {
		q.Key = append([]byte{}, l.At(d.Int64N(l.End())).Key...)
	}
	return q
}

// byKey makes a new reader read one key of each of its partitions.
func (r *reader) byKey() *reader {
	r.template.Version = max(r.template.Version, 12)
	r.template.SessionEpoch, r.sendsEpochs = -1, false
	r.locked(func() {
		for _, at := range r.cursors {
			at.asked.FetchOffset = pick(r.dice, 0, at.asked.FetchOffset)
			drawQuery(r.dice, at.p.log()).Set(&at.asked.UnknownTags)
		}
	})
	return r
}

// keyReadOf returns nil unless a partition was read by key. The checks take a page whose tag is malformed for skipped records.
func keyReadOf(asked *kmsg.FetchRequestTopicPartition, got *kmsg.FetchResponseTopicPartition) *logmodel.KeyRead {
	page, found, err := extension.FindKeyPage(&got.UnknownTags)
	if !found || err != nil {
		return nil
	}
	query, _, _ := extension.FindKeyQuery(&asked.UnknownTags)
	return &logmodel.KeyRead{KeyQuery: query, KeyPage: page}
}

// turnPage moves a cursor past a page, and drops the cursor after the last one.
func (r *reader) turnPage(i int, read logmodel.KeyRead) {
	switch asked := &r.cursors[i].asked; {
	case read.Done:
		r.cursors = slices.Delete(r.cursors, i, i+1)
	case read.Backward:
		read.Before = read.Reached
		read.KeyQuery.Set(&asked.UnknownTags)
	default:
		asked.FetchOffset = read.Reached
	}
}

// readHistories reads some keys of an indexed partition to their end. Unlike the readers under load, it must succeed.
func (w *Workload) readHistories(p *partition) {
	if p.topic.settings().values[keysSetting] != "indexed" {
		return
	}

	for range 6 {
		at := &cursor{p: p, asked: kmsg.NewFetchRequestTopicPartition()}
		at.asked.Partition, at.asked.PartitionMaxBytes = p.index, 1<<20
		w.locked(func() {
			q := drawQuery(w.dice, p.log())
			q.Limit = 0
			q.Set(&at.asked.UnknownTags)
		})
		w.persist(w.admin, fmt.Sprintf("read %s by key", p), func() error { return w.readPages(at) })
	}
}

func (w *Workload) readPages(at *cursor) (err error) {
	v := w.viewOf(at.p)
	at.asked.CurrentLeaderEpoch = v.epoch
	r := &reader{Workload: w, client: w.admin, session: Session{w: w, broker: v.leader}, template: kmsg.NewFetchRequest()}
	r.cursors, r.template.Version = []*cursor{at}, 12
	r.template.IsolationLevel = pick[int8](w.dice, 0, 1)

	for range 20 {
		_, ok := r.fetch(func(got kmsg.FetchResponseTopicPartition) { err = kerr.ErrorForCode(got.ErrorCode) })
		if !ok {
			return errors.New("the leader has not answered")
		}
		if len(r.cursors) == 0 {
			return w.unlessGapIsUnknown(at.p, err)
		}
	}
	return errors.New("the last page has not come")
}

// unlessGapIsUnknown allows for a leader that has not learnt of another replica's compaction, and so cannot rule out a loss.
func (w *Workload) unlessGapIsUnknown(p *partition, err error) error {
	w.locked(func() {
		if errors.Is(err, kerr.CorruptMessage) && p.log().MayHaveGapsInStore() {
			err = nil
		}
	})
	return err
}
