// SPDX-License-Identifier: Apache-2.0

package api

import (
	"errors"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/replica/delivery"
	"gregor/internal/broker/replica/inflight"
	"gregor/internal/protocol/apierror"
)

// shareRequest is a ShareFetch or a ShareAcknowledge request, which has a part of its fields.
type shareRequest struct {
	fetch                       bool
	group, member               string
	epoch                       int32
	maxWait, minBytes, maxBytes int32
	maxRecords, batchSize       int32
	mode                        int8
	renewal                     bool
	partitions, forgotten       []delivery.PartitionID
	// acks point into the body.
	acks map[delivery.PartitionID][]inflight.Ack
}

// The values of ShareAcquireMode (KIP-1206).
const (
	batchOptimized = 0
	recordLimit    = 1
)

const (
	// maxShareAcks limits the ranges of acknowledged offsets in a request.
	maxShareAcks = 200_000
	// maxShareMemberID is the length of a UUID as text.
	maxShareMemberID = 36
)

var errShareRequestSize = errors.New("too many partitions or acknowledgements")

func parseShareRequest(fetch bool, version int16, body []byte) (shareRequest, error) {
	r := newBodyReader(body, true)
	q := shareRequest{fetch: fetch, group: string(r.nullableString()), member: string(r.nullableString()), epoch: r.Int32()}
	if fetch {
		q.maxWait = r.Int32()
		q.minBytes = r.Int32()
		q.maxBytes = r.Int32()
		q.maxRecords = r.Int32()
		q.batchSize = r.Int32()
	}
	if version >= 2 {
		if fetch {
			q.mode = int8(r.Byte())
		}
		q.renewal = r.Byte() != 0
	}

	q.acks = map[delivery.PartitionID][]inflight.Ack{}
	acks := 0
	var ok bool
	q.partitions, ok = readSharePartitions(&r, func(id delivery.PartitionID) bool {
		n := r.arrayLength(18)
		acks += n
		if acks > maxShareAcks {
			return false
		}
		for range n {
			q.acks[id] = append(q.acks[id], inflight.Ack{First: r.Int64(), Last: r.Int64(), Types: r.Take(r.arrayLength(1))})
			r.tags(nil)
		}
		r.tags(nil)
		return true
	})

	if ok && fetch {
		q.forgotten, ok = readSharePartitions(&r, func(delivery.PartitionID) bool { return true })
	}
	if !ok {
		return q, errShareRequestSize
	}

	r.tags(nil)
	if r.Bad {
		return q, errMalformed
	}
	return q, nil
}

// readSharePartitions reads an array of topics with their partitions. rest reads what follows the index
// of a partition. Both return false if there is too much.
func readSharePartitions(r *bodyReader, rest func(delivery.PartitionID) bool) (ids []delivery.PartitionID, ok bool) {
	for range r.arrayLength(18) {
		var id delivery.PartitionID
		copy(id.Topic[:], r.Take(len(id.Topic)))
		for range r.arrayLength(4) {
			id.Index = r.Int32()
			ids = append(ids, id)
			if len(ids) > delivery.MaxSessionPartitions || !rest(id) {
				return nil, false
			}
		}
		r.tags(nil)
	}
	return ids, true
}

// validate checks the fields that concern the whole request.
func (q *shareRequest) validate() error {
	switch {
	case q.member == "" || utf8.RuneCountInString(q.member) > maxShareMemberID:
		return apierror.New(kerr.InvalidRequest, "The member id must have 1 to %d characters.", maxShareMemberID)
	case q.mode != batchOptimized && q.mode != recordLimit:
		return apierror.New(kerr.InvalidRequest, "There is no acquire mode %d.", q.mode)
	case q.renewal && q.maxWait|q.minBytes|q.maxBytes|q.maxRecords != 0:
		return apierror.New(kerr.InvalidRequest, "MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0 in a request that renews locks.")
	case q.fetch && q.epoch == delivery.OpenEpoch && len(q.acks) > 0:
		return apierror.New(kerr.InvalidRequest, "A request that opens a share session cannot acknowledge records.")
	}
	return nil
}
