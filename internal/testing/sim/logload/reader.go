// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
)

// whileReading runs an action while readers fetch.
func (w *Workload) whileReading(action func()) {
	var reading sync.WaitGroup
	var done atomic.Bool
	for range w.world.Readers {
		d := w.dice.split()
		reading.Go(func() {
			c := newClient(w.cluster)
			defer c.close()
			// Later rounds are further apart, so a long action costs little more than a short one.
			for rest := 20 * time.Millisecond; !done.Load(); rest = min(2*rest, 800*time.Millisecond) {
				w.refresh(c)
				w.newReader(c, d).round(&done)
				if w.world.ReadsByKey {
					w.newReader(c, d).byKey().round(&done)
				}
				time.Sleep(rest)
			}
		})
	}

	action()
	done.Store(true)
	reading.Wait()
}

// reader is a consumer with its own version, limits and isolation, which fetches from one broker.
type reader struct {
	*Workload
	dice    dice
	client  *client
	session Session
	// template has the request's fields that are the same in each fetch.
	template kmsg.FetchRequest
	cursors  []*cursor
	// sendsEpochs is set if the reader lets the broker check that its last batch is in the log.
	sendsEpochs bool
}

// cursor is a reader's position in a partition.
type cursor struct {
	p       *partition
	topicID [16]byte
	asked   kmsg.FetchRequestTopicPartition
	// moved is set until the session knows the position.
	moved bool
}

// newReader draws a reader. Most read from leaders. Some read from followers, and some from any broker without knowing epochs.
func (w *Workload) newReader(c *client, d dice) *reader {
	r := &reader{Workload: w, dice: d, client: c, template: kmsg.NewFetchRequest()}
	q := &r.template
	q.Version, q.IsolationLevel = pick(d, int16(4+d.IntN(15)), 12, 17), pick[int8](d, 0, 1, 1)
	q.MaxBytes, q.MinBytes = int32(w.world.drawLimit(d)), pick(d, 1, 1, int32(w.world.drawLimit(d)))
	q.MaxWaitMillis, q.SessionEpoch = pick(d, 0, int32(d.scale(1, 300))), -1
	if q.Version >= 7 && !d.oneIn(3) {
		q.SessionEpoch = 0
	}
	r.sendsEpochs = q.Version >= 12 && d.oneIn(3)
	anyReplica, maxBytes := d.oneIn(3), int32(w.world.drawLimit(d))

	partitions := w.partitions()
	w.mu.Lock()
	defer w.mu.Unlock()
	broker := pick(d, partitions...).leader
	if anyReplica || broker < 0 {
		broker = pick(d, w.world.nodes()...)
	}
	if w.absent != 0 && d.oneIn(4) {
		broker, anyReplica = w.absent, true
	}
	r.session = Session{w: w, broker: broker}

	for _, p := range partitions {
		if p.leader != broker && !(anyReplica && slices.Contains(p.replicas, broker)) {
			continue
		}
		at := &cursor{p: p, topicID: p.topic.id, asked: kmsg.NewFetchRequestTopicPartition(), moved: true}
		at.asked.Partition, at.asked.PartitionMaxBytes = p.index, maxBytes
		at.asked.FetchOffset = drawOffset(d, p)
		if q.Version >= 11 || !anyReplica {
			at.asked.CurrentLeaderEpoch = p.epoch
		}
		r.cursors = append(r.cursors, at)
	}
	return r
}

// drawOffset draws a position anywhere, at the end, or near the start, where retention overtakes it.
func drawOffset(d dice, p *partition) int64 {
	end := p.log().End()
	start := min(max(p.reportedStart, p.deleted), end)
	nearStart := min(start+int64(d.scale(1, 30))-1, end)
	return pick(d, start, nearStart, start+d.Int64N(end-start+1), d.Int64N(end+2), max(p.deleted-1, 0), end)
}

// round fetches until all partitions have failed or nothing comes. It goes on for a while after done is set.
func (r *reader) round(done *atomic.Bool) {
	fetches, pause := r.dice.scale(2, 60), r.dice.millis(1, 30)
	for idle := 0; fetches > 0 && idle < 3 && len(r.cursors) > 0; fetches-- {
		n, ok := r.fetch(nil)
		if !ok {
			return
		}

		if n == 0 {
			idle++
		}
		if !done.Load() {
			time.Sleep(pause)
		}
		fetches -= n >> 17 // Large responses count as several.
	}
}

// fetch sends the next request, and moves the cursors. It calls visit, unless that is nil, for each partition of the response.
// A partition with an error is dropped, and then the session begins anew.
func (r *reader) fetch(visit func(kmsg.FetchResponseTopicPartition)) (bytes int, ok bool) {
	req := r.request()
	end := r.session.Begin(req)
	resp, err := ask[*kmsg.FetchResponse](r.client, r.session.broker, req)
	if err != nil || resp.ErrorCode != 0 {
		return 0, false
	}
	end(resp)

	q := &r.template
	if resp.SessionID != 0 {
		q.SessionID, q.SessionEpoch = resp.SessionID, q.SessionEpoch+1
	}
	for _, t := range resp.Topics {
		for _, got := range t.Partitions {
			i := slices.IndexFunc(r.cursors, func(at *cursor) bool {
				return at.p.index == got.Partition && (at.p.topic.name == t.Topic || at.topicID == t.TopicID)
			})
			if i < 0 {
				continue
			}
			if visit != nil {
				visit(got)
			}
			bytes += len(got.RecordBatches)
			r.advance(i, got)
		}
	}
	return bytes, true
}

func (r *reader) request() *kmsg.FetchRequest {
	req := r.template
	for _, at := range r.cursors {
		if req.SessionEpoch > 0 && !at.moved {
			continue
		}
		at.moved = false

		t := kmsg.FetchRequestTopic{Partitions: []kmsg.FetchRequestTopicPartition{at.asked}}
		if req.Version >= 13 {
			t.TopicID = at.topicID
		} else {
			t.Topic = at.p.topic.name
		}
		req.Topics = append(req.Topics, t)
	}
	return &req
}

func (r *reader) advance(i int, got kmsg.FetchResponseTopicPartition) {
	at := r.cursors[i]
	if got.ErrorCode == kerr.OffsetOutOfRange.Code {
		r.locked(func() {
			at.p.reportedStart = min(at.p.log().MaxStart(), max(at.p.reportedStart, at.asked.FetchOffset+1))
		})
	}
	if got.ErrorCode != 0 {
		r.cursors = slices.Delete(r.cursors, i, i+1)
		r.template.SessionEpoch = min(r.template.SessionEpoch, 0)
		return
	}

	if got.LogStartOffset >= 0 {
		r.locked(func() { at.p.reportedStart = got.LogStartOffset })
	}
	if read := keyReadOf(&at.asked, &got); read != nil {
		r.turnPage(i, *read)
		return
	}
	for rest := got.RecordBatches; len(rest) > 0; {
		v, after, err := batch.Next(rest)
		if err != nil {
			break // The checks report it.
		}
		rest = after
		at.asked.FetchOffset, at.moved = v.NextOffset(), true
		if r.sendsEpochs {
			at.asked.LastFetchedEpoch = v.LeaderEpoch()
		}
	}
}
