// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"context"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
)

// RaiseEpochsRequest asks for new leader epochs for partitions that lost the end of their log, and LeaveISRRequest for
// removal from in-sync sets. The answers are empty: the result is in the metadata.
type (
	RaiseEpochsRequest struct{ partitionList }
	LeaveISRRequest    struct {
		partitionList
		// Reasons follow the list, with one byte for each partition. A request may have none.
		Reasons []plan.LeaveReason
	}

	RaiseEpochsResponse struct{ emptyResponse }
	LeaveISRResponse    struct{ emptyResponse }
)

func (*RaiseEpochsRequest) Key() int16                  { return extension.KeyRaiseEpochs }
func (*RaiseEpochsRequest) ResponseKind() kmsg.Response { return &RaiseEpochsResponse{} }
func (*RaiseEpochsResponse) Key() int16                 { return extension.KeyRaiseEpochs }
func (*RaiseEpochsResponse) RequestKind() kmsg.Request  { return &RaiseEpochsRequest{} }
func (*LeaveISRRequest) Key() int16                     { return extension.KeyLeaveISR }
func (*LeaveISRRequest) ResponseKind() kmsg.Response    { return &LeaveISRResponse{} }
func (*LeaveISRResponse) Key() int16                    { return extension.KeyLeaveISR }
func (*LeaveISRResponse) RequestKind() kmsg.Request     { return &LeaveISRRequest{} }

// emptyResponse is a response without fields.
type emptyResponse struct{ unversioned }

func (emptyResponse) AppendTo(b []byte) []byte { return b }
func (emptyResponse) ReadFrom([]byte) error    { return nil }

// partitionList is a broker's list of partitions.
//
//	+----------------+--------------+-------------+--------------------------------------------------+
//	| broker varint  | epoch varint | count uvar. | each: topic 16 | partition uvarint | epoch varint |
//	+----------------+--------------+-------------+--------------------------------------------------+
type partitionList struct {
	unversioned
	Broker      int32
	BrokerEpoch int64
	Asked       []plan.PartitionAtEpoch
}

func (u *Client) partitionList(asked []plan.PartitionAtEpoch) partitionList {
	return partitionList{Broker: u.cfg.Node, BrokerEpoch: u.epoch.Load(), Asked: asked}
}

func (l *partitionList) AppendTo(b []byte) []byte {
	b = binary.AppendVarint(b, int64(l.Broker))
	b = binary.AppendVarint(b, l.BrokerEpoch)
	b = binary.AppendUvarint(b, uint64(len(l.Asked)))
	for _, a := range l.Asked {
		b = appendPartitionAtEpoch(b, a)
	}
	return b
}

func (l *partitionList) ReadFrom(b []byte) error {
	r := fields.Reader{B: b}
	l.read(&r)
	if !r.Whole() {
		return errMessage
	}
	return nil
}

func (l *partitionList) read(r *fields.Reader) {
	l.Broker, l.BrokerEpoch = int32(r.Varint()), r.Varint()
	n := r.Elements(r.Uvarint(), 18)
	l.Asked = make([]plan.PartitionAtEpoch, 0, n)
	for range n {
		l.Asked = append(l.Asked, readPartitionAtEpoch(r))
	}
}

// AppendTo implements kmsg.Request.
func (q *LeaveISRRequest) AppendTo(b []byte) []byte {
	b = q.partitionList.AppendTo(b)
	for _, reason := range q.Reasons {
		b = append(b, byte(reason))
	}
	return b
}

// ReadFrom implements kmsg.Request.
func (q *LeaveISRRequest) ReadFrom(b []byte) error {
	r := fields.Reader{B: b}
	q.read(&r)
	q.Reasons = nil
	if !r.Whole() {
		for range q.Asked {
			q.Reasons = append(q.Reasons, plan.LeaveReason(r.Byte()))
		}
	}
	if !r.Whole() {
		return errMessage
	}
	return nil
}

func (q *LeaveISRRequest) setReplicas(replicas []plan.LeavingReplica) {
	for _, r := range replicas {
		q.Asked = append(q.Asked, r.PartitionAtEpoch)
		q.Reasons = append(q.Reasons, r.Reason)
	}
}

func (q *LeaveISRRequest) replicas() []plan.LeavingReplica {
	replicas := make([]plan.LeavingReplica, len(q.Asked))
	for i, at := range q.Asked {
		replicas[i].PartitionAtEpoch = at
	}
	for i, reason := range q.Reasons {
		replicas[i].Reason = reason
	}
	return replicas
}

// LeaveISR removes replicas of this broker from the ISR. The controller may leave some as they are; the metadata
// shows which.
func (u *Client) LeaveISR(ctx context.Context, asked []plan.LeavingReplica) error {
	req := &LeaveISRRequest{partitionList: u.partitionList(nil)}
	req.setReplicas(asked)
	_, err := u.call(ctx, u.isr, req)
	return err
}
