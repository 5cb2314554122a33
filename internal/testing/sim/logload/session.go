// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/testing/sim/logmodel"
)

// Session follows the fetches of one consumer or follower at one broker, and hands them to the checks. It restores what
// incremental requests and responses leave out. Its fetches do not overlap.
type Session struct {
	w      *Workload
	broker int32
	// logEnd returns the end of the leader's log. It is set for a follower.
	logEnd    func(topic [16]byte, partition int32) int64
	positions map[*partition]*position
	fairness  *logmodel.Fairness
	// timing is that of a consumer's next fetch. It is nil if the time is not checked.
	timing *logmodel.Timing
}

// position is what a session knows of a partition.
type position struct {
	topicID [16]byte
	asked   kmsg.FetchRequestTopicPartition
	// reported is the partition's last part of a response, without its records.
	reported logmodel.Part
	// history is the first of the partition's histories that the broker may have had since then.
	history int
}

// FollowerSession returns a session for the fetches that a broker gets from a follower.
func (w *Workload) FollowerSession(broker int32, logEnd func(topic [16]byte, partition int32) int64) *Session {
	return &Session{w: w, broker: broker, logEnd: logEnd}
}

// Begin is called before a request is served, and the function that it returns with the response.
func (s *Session) Begin(req *kmsg.FetchRequest) func(*kmsg.FetchResponse) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	s.apply(req)

	sent := map[*partition]sentPart{}
	for p, at := range s.positions {
		sent[p] = sentPart{source{p, min(p.settled, at.history)}, s.known(req, p, at)}
	}
	began, timing := time.Now(), s.timing
	if s.logEnd != nil && req.SessionEpoch > 0 { // A node that is starting holds the first request of a connection.
		timing = followerTiming(req)
	}
	return func(resp *kmsg.FetchResponse) {
		if timing != nil {
			timing.Took = time.Since(began)
		}
		if resp.ErrorCode == 0 {
			s.w.locked(func() { s.observe(req, resp, sent, timing) })
		}
	}
}

// followerTiming needs no calm cluster, because the times are taken in the broker, and no read for a follower is paused.
// A new high watermark is a reason to answer, and the broker's delay for that may begin at the very end of the wait.
func followerTiming(req *kmsg.FetchRequest) *logmodel.Timing {
	wait := time.Duration(req.MaxWaitMillis)*time.Millisecond + 50*time.Millisecond
	return &logmodel.Timing{MaxWait: wait, Slack: time.Millisecond, MayBeEarly: true}
}

type sentPart struct {
	source source
	known  logmodel.Known
}

func (s *Session) apply(req *kmsg.FetchRequest) {
	if req.SessionEpoch <= 0 || s.positions == nil {
		s.positions = map[*partition]*position{}
	}
	if req.SessionEpoch == 0 || s.fairness == nil { // Without a session, the broker takes turns for the connection.
		s.fairness = &logmodel.Fairness{}
	}

	for _, t := range req.ForgottenTopics {
		for _, index := range t.Partitions {
			if p := s.find(t.Topic, t.TopicID, index); s.positions[p] != nil && s.positions[p].topicID == t.TopicID {
				delete(s.positions, p)
			}
		}
	}
	for _, t := range req.Topics {
		for _, asked := range t.Partitions {
			p := s.find(t.Topic, t.TopicID, asked.Partition)
			if p == nil {
				continue
			}
			if at := s.positions[p]; at == nil || at.topicID != t.TopicID {
				s.positions[p] = &position{topicID: t.TopicID, history: p.settled, reported: logmodel.Part{HighWatermark: -1, Stable: -1}}
			}
			s.positions[p].asked = asked
		}
	}
}

// find returns nil for a topic whose creation the workload has not seen yet.
func (s *Session) find(name string, id [16]byte, index int32) *partition {
	for _, t := range s.w.topics {
		if t.name == name || t == s.w.byID[id] {
			return t.partitions[index]
		}
	}
	return nil
}

func (s *Session) known(req *kmsg.FetchRequest, p *partition, at *position) logmodel.Known {
	if s.logEnd != nil {
		end := s.logEnd(at.topicID, p.index)
		return logmodel.Known{End: end, Readable: end}
	}

	// Followers serve consumers from version 11 on. The epoch keeps a former leader from doing so.
	leads := p.leader == s.broker && (req.Version < 11 || at.asked.CurrentLeaderEpoch == p.epoch)
	known := logmodel.Known{LeaderOnly: leads || req.Version < 11, End: p.log().End(), Readable: readableEnd(req, p)}
	if leads {
		known.Deleted = p.deleted
	}
	return known
}

func (s *Session) observe(req *kmsg.FetchRequest, resp *kmsg.FetchResponse, sent map[*partition]sentPart, timing *logmodel.Timing) {
	o := observation{fairness: s.fairness, fetch: logmodel.Fetch{
		Follower: s.logEnd != nil, Committed: req.IsolationLevel == 1, Version: req.Version, MaxBytes: int(req.MaxBytes),
		Received: s.w.clock.Add(1), Timing: timing,
	}}
	o.reader = fmt.Sprintf("fetch at %s from node %d by replica %d, version %d, isolation %d, session epoch %d",
		time.Now().Format("04:05.000"), s.broker, req.ReplicaState.ID, req.Version, req.IsolationLevel, req.SessionEpoch)
	add := func(p *partition, part logmodel.Part) {
		asked := s.positions[p].asked
		part.Name, part.Known = p.String(), sent[p].known
		part.Offset, part.MaxBytes = asked.FetchOffset, int(asked.PartitionMaxBytes)
		o.fetch.Parts, o.sources = append(o.fetch.Parts, part), append(o.sources, sent[p].source)
		delete(sent, p)
	}

	for _, t := range resp.Topics {
		for _, got := range t.Partitions {
			p := s.find(t.Topic, t.TopicID, got.Partition)
			at := s.positions[p]
			if _, ok := sent[p]; !ok || at == nil || at.topicID != t.TopicID {
				continue
			}

			at.reported = logmodel.Part{
				Code: got.ErrorCode, HighWatermark: got.HighWatermark, Stable: got.LastStableOffset, Start: got.LogStartOffset,
				Diverging: got.DivergingEpoch.EndOffset >= 0,
			}
			_, at.reported.AsksForKey = extension.Find(&at.asked.UnknownTags, extension.TagKeyQuery)
			part := at.reported
			part.Batches, part.KeyRead = got.RecordBatches, keyReadOf(&at.asked, &got)
			for _, a := range got.AbortedTransactions {
				part.Aborted = append(part.Aborted, logmodel.Aborted{Producer: a.ProducerID, First: a.FirstOffset})
			}
			add(p, part)

			if o.fetch.Follower && got.ErrorCode != 0 {
				delete(s.positions, p) // The leader has removed it from the session.
			}
		}
	}

	for p := range sent {
		if at := s.positions[p]; at != nil && at.reported.Code == 0 {
			add(p, at.reported)
		}
	}
	s.w.unchecked = append(s.w.unchecked, o)
}
