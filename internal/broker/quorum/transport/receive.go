// SPDX-License-Identifier: Apache-2.0

package transport

import (
	"errors"
	"fmt"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"gregor/internal/protocol/extension"
)

// Receiver decodes the requests of Senders and passes their messages to Raft.
//
// Concurrency: safe for concurrent use. A leaf mutex guards the snapshots that are being
// assembled, at most maxSnapshots.
type Receiver struct {
	cluster string
	self    uint64
	step    func(*pb.Message) error

	mu        sync.Mutex
	snapshots map[uint64]*partialSnapshot // by sender
	sequence  uint64
}

// partialSnapshot is a snapshot that is being received.
type partialSnapshot struct {
	index, term, size uint64
	data              []byte
	sequence          uint64 // of its last chunk
}

// maxSnapshots bounds memory. Two leaders may send snapshots only while the leadership changes.
const maxSnapshots = 2

// NewReceiver makes a Receiver for the node of a cluster with the Raft id self; step is Node.Step.
func NewReceiver(cluster string, self uint64, step func(*pb.Message) error) *Receiver {
	return &Receiver{cluster: cluster, self: self, step: step, snapshots: map[uint64]*partialSnapshot{}}
}

// NotReady is the response of a node that has not opened its quorum yet.
func NotReady(text string) []byte { return encodeAnswer(notReady, text) }

// Serve answers a request by its key. It does not keep the body. An error means that the
// request is malformed or for another voter, and the connection is to be closed.
func (r *Receiver) Serve(key int16, body []byte) (answer []byte, err error) {
	switch key {
	case extension.KeyRaftStep:
		return r.messages(body)
	case extension.KeySnapshotChunk:
		return r.chunk(body)
	}
	return nil, errMalformed
}

func (r *Receiver) refuse(cluster string) []byte {
	if cluster == r.cluster {
		return nil
	}
	return encodeAnswer(otherCluster, "it is a node of cluster "+r.cluster+", not "+cluster[:min(len(cluster), 64)])
}

// checkReceiver refuses what is meant for another voter. The end of the connection makes a sender of any release look
// up the address again, while an answer would let it keep the connection for good.
func (r *Receiver) checkReceiver(to uint64) error {
	if to != r.self {
		return fmt.Errorf("%w: it is for voter %x, and this is %x", errOtherVoter, to, r.self)
	}
	return nil
}

var errOtherVoter = errors.New("a message of the quorum has reached the wrong node")

func (r *Receiver) messages(body []byte) ([]byte, error) {
	cluster, ms, err := decodeStep(body)
	if err != nil {
		return nil, err
	}
	if a := r.refuse(cluster); a != nil {
		return a, nil
	}
	for _, m := range ms {
		if !isVoterMessage(m.GetType()) {
			return nil, errMalformed
		}
		if err := r.checkReceiver(m.GetTo()); err != nil {
			return nil, err
		}
		if err := r.step(m); err != nil {
			return NotReady(err.Error()), nil
		}
	}
	return encodeAnswer(accepted, ""), nil
}

// isVoterMessage tells whether voters send each other messages of that type. Snapshots are not
// among them, because they are sent in chunks. The other types are local to a node.
func isVoterMessage(t pb.MessageType) bool {
	switch t {
	case pb.MsgApp, pb.MsgAppResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote, pb.MsgPreVoteResp,
		pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgTimeoutNow:
		return true
	}
	return false
}

func (r *Receiver) chunk(body []byte) ([]byte, error) {
	k, err := decodeChunk(body)
	if err != nil {
		return nil, err
	}
	if a := r.refuse(k.cluster); a != nil {
		return a, nil
	}
	if err := r.checkReceiver(k.to); err != nil {
		return nil, err
	}
	data, ok := r.assemble(k)
	switch {
	case !ok:
		return encodeAnswer(outOfOrder, ""), nil
	case !k.last():
		return encodeAnswer(accepted, ""), nil
	}
	m := &pb.Message{}
	if err := proto.Unmarshal(k.message, m); err != nil {
		return nil, errMalformed
	}
	metadata := m.GetSnapshot().GetMetadata()
	if m.GetType() != pb.MsgSnap || metadata == nil || metadata.GetIndex() != k.index {
		return nil, errMalformed
	}
	m.Snapshot.Data = data
	if err := r.step(m); err != nil {
		return NotReady(err.Error()), nil
	}
	return encodeAnswer(accepted, ""), nil
}

// assemble adds a chunk to its snapshot, and returns the snapshot after the last one. ok is
// false if the chunk is out of order.
func (r *Receiver) assemble(k chunk) (data []byte, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.snapshots[k.from]
	if k.at == 0 {
		p = &partialSnapshot{index: k.index, term: k.term, size: k.size}
		r.snapshots[k.from] = p
		r.evict(k.from)
	}
	if p == nil || p.index != k.index || p.term != k.term || p.size != k.size || uint64(len(p.data)) != k.at {
		return nil, false
	}
	r.sequence++
	p.sequence = r.sequence
	p.data = append(p.data, k.piece...)
	if k.last() {
		delete(r.snapshots, k.from)
		return p.data, true
	}
	return nil, true
}

// evict drops the snapshots with the oldest last chunk, but not that of but, while there are
// too many.
func (r *Receiver) evict(but uint64) {
	for len(r.snapshots) > maxSnapshots {
		var oldest uint64
		first := true
		for id, p := range r.snapshots {
			if id != but && (first || p.sequence < r.snapshots[oldest].sequence) {
				oldest, first = id, false
			}
		}
		delete(r.snapshots, oldest)
	}
}
