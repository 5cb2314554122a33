// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// effectsID is the client id of the requests that cause a fault's effects. No fault hits them.
const effectsID = helperID + "-effects"

// cause brings about what the fault's error tells the client. Otherwise a member that the client has given up would block its
// group until its session ends, and the transaction of a fenced producer would hide later records until it times out.
func (x *exchange) cause(f *Injected) {
	switch {
	case f.isError(kerr.UnknownMemberID):
		for _, leave := range leaveRequests(x.req) {
			x.ask(leave) // An error means that the group has no such member, which is the aim.
		}
	case f.isError(kerr.ProducerFenced, kerr.InvalidProducerEpoch):
		id := transactionalID(x.req)
		if id == "" {
			return
		}
		if err := x.fence(id); err != nil {
			x.faults.history.note(fmt.Sprintf("%s: the producer %q could not be fenced: %v", f.Fault, id, err))
		}
	}
}

// fence needs a client, because the coordinator can be on another node than the partition of a Produce request.
func (x *exchange) fence(id string) error {
	x.header.Conn.StartDeferred()
	cl, err := x.node.cluster.newClient(kgo.ClientID(effectsID))
	if err != nil {
		return err
	}
	defer cl.Close()
	return client.FenceProducer(x.ctx, cl.Client, id)
}

func transactionalID(req kmsg.Request) string {
	switch q := req.(type) {
	case *kmsg.ProduceRequest:
		return textOf(q.TransactionID)
	case *kmsg.InitProducerIDRequest:
		return textOf(q.TransactionalID)
	case *kmsg.AddPartitionsToTxnRequest:
		return q.TransactionalID
	case *kmsg.AddOffsetsToTxnRequest:
		return q.TransactionalID
	case *kmsg.TxnOffsetCommitRequest:
		return q.TransactionalID
	case *kmsg.EndTxnRequest:
		return q.TransactionalID
	}
	return ""
}

// leaveEpoch is the member epoch of a heartbeat that ends the membership.
const leaveEpoch = -1

// leaveRequests returns the requests that remove the sender of a request from its group. A commit does not tell the group's type.
func leaveRequests(req kmsg.Request) []kmsg.Request {
	leave := func(group, member string) kmsg.Request { // It serves classic groups and consumer groups.
		return &kmsg.LeaveGroupRequest{Version: 4, Group: group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}
	}
	leaveStreams := func(group, member string) kmsg.Request {
		return &kmsg.StreamsGroupHeartbeatRequest{Group: group, MemberID: member, MemberEpoch: leaveEpoch}
	}

	switch q := req.(type) {
	case *kmsg.LeaveGroupRequest:
		return []kmsg.Request{q}
	case *kmsg.JoinGroupRequest:
		return []kmsg.Request{leave(q.Group, q.MemberID)}
	case *kmsg.SyncGroupRequest:
		return []kmsg.Request{leave(q.Group, q.MemberID)}
	case *kmsg.HeartbeatRequest:
		return []kmsg.Request{leave(q.Group, q.MemberID)}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return []kmsg.Request{leave(q.Group, q.MemberID)}
	case *kmsg.StreamsGroupHeartbeatRequest:
		return []kmsg.Request{leaveStreams(q.Group, q.MemberID)}
	case *kmsg.ShareGroupHeartbeatRequest:
		share := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: q.GroupID, MemberID: q.MemberID, MemberEpoch: leaveEpoch}
		return []kmsg.Request{share}
	case *kmsg.OffsetCommitRequest:
		return []kmsg.Request{leave(q.Group, q.MemberID), leaveStreams(q.Group, q.MemberID)}
	case *kmsg.TxnOffsetCommitRequest:
		return []kmsg.Request{leave(q.Group, q.MemberID), leaveStreams(q.Group, q.MemberID)}
	}
	return nil
}

// leavesDone tells whether the fault's error means that what the request asks for is done nevertheless.
func (f Fault) leavesDone() bool {
	switch f.Request {
	case kmsg.Produce:
		return f.isError(kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend, kerr.DuplicateSequenceNumber)
	case kmsg.CreateTopics:
		return f.isError(kerr.TopicAlreadyExists)
	case kmsg.DeleteTopics:
		return f.isError(kerr.UnknownTopicOrPartition, kerr.UnknownTopicID)
	case kmsg.DeleteGroups:
		return f.isError(kerr.GroupIDNotFound)
	}
	return false
}

// serveDespiteErrors serves those parts of the request whose errors leave them done, and drops the response.
func (x *exchange) serveDespiteErrors(req kmsg.Request) {
	isNeeded := false
	s := selection{topics: x.image(), codeOf: func(p Part) int16 {
		if f := x.faultOf(p); f != nil && f.leavesDone() {
			isNeeded = true
			return 0
		}
		return kerr.OperationNotAttempted.Code
	}}
	s.remove(req)
	if isNeeded {
		x.ask(req)
	}
}
