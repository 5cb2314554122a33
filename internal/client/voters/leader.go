// SPDX-License-Identifier: Apache-2.0

package voters

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/internaltopic"
)

// Resign has the most up-to-date other voter take over, if the given one leads.
func Resign(ctx context.Context, cl kmsg.Requestor, leader int32) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: internaltopic.Metadata, Partitions: []int32{0}}}
	req.UnknownTags.Set(extension.TagResign, binary.BigEndian.AppendUint32(nil, uint32(leader)))
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err := client.CodeError(p.ErrorCode, p.ErrorMessage)
			if errors.Is(err, kerr.UnknownTopicOrPartition) {
				return errors.New("these brokers cannot change the leader of the quorum on request; restart the leader instead")
			}
			if err != nil {
				return err
			}
		}
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// SnapshotEnd returns the offset up to which the leader's last snapshot has the metadata log: 0 if there is
// none, and -1 if the leader does not tell.
func SnapshotEnd(ctx context.Context, cl kmsg.Requestor) (end int64, err error) {
	p, _, err := client.DescribeQuorum(ctx, func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		req.(*kmsg.DescribeQuorumRequest).UnknownTags.Set(extension.TagSnapshot, nil)
		return cl.Request(ctx, req)
	})
	end = -1
	p.UnknownTags.Each(func(tag uint32, b []byte) {
		if tag == extension.TagSnapshot {
			end, _ = binary.Varint(b)
		}
	})
	return end, err
}
