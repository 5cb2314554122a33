// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Session fetches the raw batches of many partitions from one leader, up to their high watermarks. It uses a fetch
// session (KIP-227) if the leader grants one, so that partitions without news cost nothing. The zero value is ready.
// It belongs to one goroutine.
type Session struct {
	id, epoch int32 // Epoch 0 asks for a new session, and closes the one with that id.
	wanted    map[sessionKey]*wanted
	order     []*wanted // Those that got records last are at the end. It has dropped ones too, until a full request.
	changed   []*wanted
	forgotten []Partition
	ids       map[string][16]byte // by name, for leaders that answer with names
	byName    bool                // one of the partitions has asked for it
}

// Partition is a partition of a Session.
type Partition struct {
	Topic       string
	TopicID     [16]byte
	Index       int32
	LeaderEpoch int32
	Offset      int64
	MaxBytes    int32
	ByName      bool // the leader does not know TopicID, which then only tells the topics apart
}

type sessionKey struct {
	topic [16]byte
	index int32
}

type wanted struct {
	Partition
	changed, dropped, served bool
}

// Batches is what the leader has sent for one partition.
type Batches struct {
	TopicID [16]byte
	ByName  bool // the leader has not checked TopicID
	*kmsg.FetchResponseTopicPartition
}

// Want adds a partition, or changes it.
func (s *Session) Want(p Partition) {
	if p.ByName && !s.byName {
		s.byName, s.epoch = true, 0 // A session cannot change from ids to names.
	}
	key := sessionKey{p.TopicID, p.Index}
	w := s.wanted[key]
	if w == nil {
		if s.wanted == nil {
			s.wanted, s.ids = map[sessionKey]*wanted{}, map[string][16]byte{}
		}
		// The leader must report a partition that returns as a new one, which only a full request ensures.
		if slices.ContainsFunc(s.forgotten, func(f Partition) bool { return f.TopicID == p.TopicID && f.Index == p.Index }) {
			s.epoch, s.forgotten = 0, nil
		}
		w = &wanted{}
		s.wanted[key], s.ids[p.Topic] = w, p.TopicID
		s.order = append(s.order, w)
	}
	if w.Partition != p && !w.changed {
		w.changed = true
		s.changed = append(s.changed, w)
	}
	w.Partition = p
}

// Drop removes a partition.
func (s *Session) Drop(topic [16]byte, index int32) {
	key := sessionKey{topic, index}
	w := s.wanted[key]
	if w == nil {
		return
	}
	w.dropped = true
	delete(s.wanted, key)
	s.forgotten = append(s.forgotten, w.Partition)
	if len(s.order) > 2*len(s.wanted) {
		s.order = slices.DeleteFunc(s.order, func(w *wanted) bool { return w.dropped })
	}
}

// Reset removes all partitions.
func (s *Session) Reset() { *s = Session{id: s.id} }

// Fetch sends one request. It returns the partitions that have records, an error, or other offsets than before; complete
// is false if a quota may have left out some. After an error the session has no partitions.
func (s *Session) Fetch(
	ctx context.Context, via kmsg.Requestor, maxBytes int32, maxWait time.Duration,
) (_ []Batches, complete bool, _ error) {
	req := s.request()
	req.MaxBytes, req.MinBytes = maxBytes, 1
	req.MaxWaitMillis = int32(maxWait.Milliseconds())
	resp, err := s.send(ctx, via, req)
	if err != nil {
		s.Reset()
		return nil, false, err
	}
	s.id, s.epoch = resp.SessionID, max(s.epoch+1, 1) // After the largest epoch comes 1.
	if s.id == 0 {
		s.epoch = 0
	}
	return s.batches(resp), resp.ThrottleMillis == 0, nil
}

// Once fetches partitions from their leader without a session, and without waiting for records.
func Once(ctx context.Context, via kmsg.Requestor, partitions []Partition, maxBytes int32) ([]Batches, error) {
	var s Session
	for _, p := range partitions {
		s.Want(p)
	}
	req := s.request()
	req.SessionEpoch, req.MaxBytes = -1, maxBytes

	// A leader that throttles answers without partitions, and the client waits as told before its next request.
	for {
		resp, err := s.send(ctx, via, req)
		if err != nil {
			return nil, err
		}
		if len(resp.Topics) > 0 || resp.ThrottleMillis == 0 {
			return s.batches(resp), nil
		}
	}
}

// namingRequest is a fetch in a version that has the names of topics.
type namingRequest struct{ *kmsg.FetchRequest }

func (namingRequest) MaxVersion() int16 { return 12 }

func (s *Session) send(ctx context.Context, via kmsg.Requestor, req *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	var sent kmsg.Request = req
	if s.byName {
		sent = namingRequest{req}
	}
	answer, err := via.Request(ctx, sent)
	if err != nil {
		return nil, err
	}
	resp := answer.(*kmsg.FetchResponse)
	return resp, kerr.ErrorForCode(resp.ErrorCode)
}

func (s *Session) batches(resp *kmsg.FetchResponse) (all []Batches) {
	for _, t := range resp.Topics {
		if t.Topic != "" {
			t.TopicID = s.ids[t.Topic]
		}
		for i := range t.Partitions {
			if w := s.wanted[sessionKey{t.TopicID, t.Partitions[i].Partition}]; w != nil {
				w.served = len(t.Partitions[i].RecordBatches) > 0
				all = append(all, Batches{t.TopicID, t.Topic != "", &t.Partitions[i]})
			}
		}
	}
	return all
}

func (s *Session) request() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	sent := s.changed
	if s.epoch == 0 {
		// The leader fills its answer in this order, so those that it has served wait for the others.
		s.order = slices.DeleteFunc(s.order, func(w *wanted) bool { return w.dropped })
		slices.SortStableFunc(s.order, func(a, b *wanted) int { return rank(a.served) - rank(b.served) })
		sent, s.forgotten = s.order, nil
	}
	for _, w := range sent {
		w.changed, w.served = false, false
		if w.dropped {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicID != w.TopicID {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: w.Topic, TopicID: w.TopicID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch = w.Index, w.LeaderEpoch
		p.FetchOffset, p.PartitionMaxBytes = w.Offset, w.MaxBytes
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	for _, p := range s.forgotten {
		forgotten := kmsg.FetchRequestForgottenTopic{Topic: p.Topic, TopicID: p.TopicID, Partitions: []int32{p.Index}}
		req.ForgottenTopics = append(req.ForgottenTopics, forgotten)
	}
	s.changed, s.forgotten = nil, nil
	return req
}

func rank(served bool) int {
	if served {
		return 1
	}
	return 0
}
