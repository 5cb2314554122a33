// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire"
)

// Purpose is what a request does for the application, whichever protocol its client speaks.
type Purpose int

const (
	// Other is any request without one of the following purposes.
	Other Purpose = iota
	// LogIn is the beginning of a SASL login.
	LogIn
	// Join is the first request of a group's new member.
	Join
	// Read is a fetch.
	Read
	// Write is a Produce request.
	Write
	// Commit makes offsets final: a commit, the end of a transaction with offsets, or a share group's acknowledgements.
	Commit
)

// Call is a request of the application.
type Call struct {
	Purpose Purpose
	Entries []Entry
}

// Entry is what a Call says about one partition, or about the group of a Join.
type Entry struct {
	Part
	// Offset is the position of a Read, or the offset of a Commit. A share group's Read has none.
	Offset int64
	// Records is the size of a Write's batch.
	Records int
	// Err is set for Watcher.Answered if the request has failed for this partition. It is nil if there was no response.
	Err *kerr.Error
}

// Watcher is told of the application's requests, from many goroutines. A method that blocks holds back the request or its
// response, and must return when ctx ends.
type Watcher interface {
	// Arrived is called before the faults. If it returns false, the connection closes and the request has no effect.
	Arrived(ctx context.Context, call Call) bool
	// Answered is called for each served Write and Commit when it has had its effect. isLost tells that the connection closes instead
	// of delivering a response.
	Answered(ctx context.Context, call Call, isLost bool)
}

// watching is the state of a cluster's Watcher. It is safe for concurrent use.
type watching struct {
	mu      sync.Mutex // a leaf that guards the rest
	watcher Watcher
	// offsets has the offsets of the open transactions, by transactional id.
	offsets map[string][]Entry
}

// Watch reports all further requests of the application to w. It needs Config.ApplicationOnly.
func (c *Cluster) Watch(w Watcher) {
	c.watching.mu.Lock()
	defer c.watching.mu.Unlock()
	c.watching.watcher, c.watching.offsets = w, map[string][]Entry{}
}

func (w *watching) current() Watcher {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.watcher
}

// watchedHandler stands between the network and the faults, so that it sees what the application sees.
type watchedHandler struct {
	faulty *faultyHandler
	next   wire.Handler
}

func (h *faultyHandler) watched(broker wire.Handler) wire.Handler {
	return watchedHandler{h, h.around(broker)}
}

func (h watchedHandler) Serve(ctx context.Context, r *wire.Request) (wire.Reply, wire.Pending) {
	c := h.faulty.node.cluster
	watcher := c.watching.current()
	if watcher == nil || r.ClientID == effectsID || !c.network.isFromApplication(r) {
		return h.next.Serve(ctx, r)
	}

	req, names := decode(r), &selection{topics: h.faulty.image()}
	call := c.watching.describe(req, names)
	if call.Purpose != Other {
		r.Conn.StartDeferred() // Earlier requests must not wait for one that the watcher holds back.
	}
	if !watcher.Arrived(ctx, call) {
		return hangUp, nil
	}
	if call.Purpose != Write && call.Purpose != Commit {
		return h.next.Serve(ctx, r)
	}

	x := &exchange{faultyHandler: h.faulty, ctx: ctx, header: *r}
	reply := x.await(h.next.Serve(ctx, r))
	// A ShareFetch's response with records has parts. The outcome of its acknowledgements stays unread then.
	if resp := req.ResponseKind(); !reply.None && len(reply.Parts) == 0 && resp.ReadFrom(reply.Body) == nil {
		call = call.withErrors(resp, names)
	}
	watcher.Answered(ctx, call, reply.None && reply.Close)
	return reply, nil
}

// describe takes nil for a malformed request.
func (w *watching) describe(req kmsg.Request, names *selection) (call Call) {
	add := func(purpose Purpose, e Entry) {
		call.Purpose, call.Entries = purpose, append(call.Entries, e)
	}
	join := func(group string, isNew bool) {
		if isNew {
			add(Join, Entry{Part: Part{Group: group, Partition: noPartition}})
		}
	}

	switch q := req.(type) {
	case *kmsg.SASLHandshakeRequest:
		call.Purpose = LogIn
	case *kmsg.JoinGroupRequest:
		join(q.Group, q.MemberID == "")
	case *kmsg.ConsumerGroupHeartbeatRequest:
		join(q.Group, q.MemberEpoch == 0)
	case *kmsg.StreamsGroupHeartbeatRequest:
		join(q.Group, q.MemberEpoch == 0)
	case *kmsg.ShareGroupHeartbeatRequest:
		join(q.GroupID, q.MemberEpoch == 0)
	case *kmsg.FetchRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				add(Read, Entry{Part: Part{"", names.topicName(t.Topic, t.TopicID), p.Partition}, Offset: p.FetchOffset})
			}
		}
	case *kmsg.ProduceRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				var batch kmsg.RecordBatch
				_ = batch.ReadFrom(p.Records) // The broker refuses a malformed batch.
				add(Write, Entry{Part: Part{"", names.topicName(t.Topic, t.TopicID), p.Partition}, Records: int(batch.NumRecords)})
			}
		}
	case *kmsg.OffsetCommitRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				add(Commit, Entry{Part: Part{q.Group, names.topicName(t.Topic, t.TopicID), p.Partition}, Offset: p.Offset})
			}
		}
	case *kmsg.ShareFetchRequest, *kmsg.ShareAcknowledgeRequest:
		return describeShare(req, names)
	default:
		for _, e := range w.followTransaction(req, names) {
			add(Commit, e)
		}
	}
	return call
}

// followTransaction returns the offsets that a request commits by ending its transaction.
func (w *watching) followTransaction(req kmsg.Request, names *selection) []Entry {
	w.mu.Lock()
	defer w.mu.Unlock()
	id := transactionalID(req)
	switch q := req.(type) {
	case *kmsg.InitProducerIDRequest:
		delete(w.offsets, id)
	case *kmsg.TxnOffsetCommitRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				part := Part{q.Group, names.topicName(t.Topic, t.TopicID), p.Partition}
				others := slices.DeleteFunc(w.offsets[id], func(e Entry) bool { return e.Part == part })
				w.offsets[id] = append(others, Entry{Part: part, Offset: p.Offset})
			}
		}
	case *kmsg.EndTxnRequest:
		if q.Commit { // The offsets stay, because the client may have to repeat the request.
			return slices.Clone(w.offsets[id])
		}
		delete(w.offsets, id)
	}
	return nil
}

// describeShare makes a Commit of the acknowledgements that finish records, with the offset after the last of these.
func describeShare(req kmsg.Request, names *selection) Call {
	var read, finished []Entry
	acknowledge := func(part Part, last int64, types []int8) {
		if slices.ContainsFunc(types, func(t int8) bool { return t == acceptType || t == rejectType }) {
			finished = append(finished, Entry{Part: part, Offset: last + 1})
		}
	}

	switch q := req.(type) {
	case *kmsg.ShareFetchRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				part := Part{textOf(q.GroupID), names.topicName("", t.TopicID), p.Partition}
				read = append(read, Entry{Part: part})
				for _, b := range p.AcknowledgementBatches {
					acknowledge(part, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
	case *kmsg.ShareAcknowledgeRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				for _, b := range p.AcknowledgementBatches {
					acknowledge(Part{textOf(q.GroupID), names.topicName("", t.TopicID), p.Partition}, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
	}

	if len(finished) > 0 {
		return Call{Commit, finished}
	}
	return Call{Read, read}
}

// The types of acknowledgements after which a record is not delivered again (KIP-932).
const (
	acceptType = 1
	rejectType = 3
)

// withErrors returns the call with the errors of its response.
func (call Call) withErrors(resp kmsg.Response, names *selection) Call {
	call.Entries = slices.Clone(call.Entries)
	fail := func(topic string, partition int32, code int16) { // Without a topic, it fails all entries.
		for i, e := range call.Entries {
			if code != 0 && (topic == "" || (e.Topic == topic && e.Partition == partition)) {
				call.Entries[i].Err = kerr.TypedErrorForCode(code)
			}
		}
	}

	switch p := resp.(type) {
	case *kmsg.ProduceResponse:
		for _, t := range p.Topics {
			for _, part := range t.Partitions {
				fail(names.topicName(t.Topic, t.TopicID), part.Partition, part.ErrorCode)
			}
		}
	case *kmsg.OffsetCommitResponse:
		for _, t := range p.Topics {
			for _, part := range t.Partitions {
				fail(names.topicName(t.Topic, t.TopicID), part.Partition, part.ErrorCode)
			}
		}
	case *kmsg.EndTxnResponse:
		fail("", noPartition, p.ErrorCode)
	case *kmsg.ShareFetchResponse:
		fail("", noPartition, p.ErrorCode)
		for _, t := range p.Topics {
			for _, part := range t.Partitions {
				fail(names.topicName("", t.TopicID), part.Partition, part.AcknowledgeErrorCode)
			}
		}
	case *kmsg.ShareAcknowledgeResponse:
		fail("", noPartition, p.ErrorCode)
		for _, t := range p.Topics {
			for _, part := range t.Partitions {
				fail(names.topicName("", t.TopicID), part.Partition, part.ErrorCode)
			}
		}
	}
	return call
}
