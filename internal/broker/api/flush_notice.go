// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"encoding/binary"

	"gregor/internal/broker/replica"
	"gregor/internal/protocol/fields"
	"gregor/internal/protocol/wire"
)

// FlushNotice, key 32004, version 0: a follower reports what it has flushed while its fetch
// waits here. docs/formats/replication.md describes the format, and the tags in Fetch.
//
// Behaviours:
//   - A session id other than 0 asks for the response to the session's waiting fetch, if that
//     has the given session epoch or an earlier one.
//   - The response has the indices, counted over all topics, of the partitions whose flushed
//     offset was not accepted: the first fetch after a truncation has not arrived yet, or this
//     broker no longer leads. The follower sends those again.

// flushNoticeHandler accepts flushed offsets; replica.Table implements it.
type flushNoticeHandler interface {
	FollowerFlushed(replica int32, brokerEpoch int64, n replica.FlushedEnd) bool
}

// parseFlushNotice reads a request and passes each partition to take, unless that is nil.
func parseFlushNotice(body []byte, take func(replica.FlushedEnd)) (who int32, brokerEpoch int64, session, epoch int32, err error) {
	c := newBodyReader(body, true)
	who = c.Int32()
	brokerEpoch = c.Int64()
	session = c.Int32()
	epoch = c.Int32()
	for topics := c.arrayLength(18); topics > 0 && !c.Bad; topics-- {
		id := c.UUID()
		for n := c.arrayLength(24); n > 0 && !c.Bad; n-- {
			e := replica.FlushedEnd{Topic: id, Index: c.Int32(), LeaderEpoch: c.Int32(), Cut: c.Int64(), Flushed: c.Int64()}
			if take != nil && !c.Bad {
				take(e)
			}
		}
		c.tags(nil)
	}
	c.tags(nil)
	if c.Bad {
		return 0, 0, 0, 0, errMalformed
	}
	return who, brokerEpoch, session, epoch, nil
}

// flushNotice serves a FlushNotice.
func (f *Fetch) flushNotice(_ context.Context, _ *Call, body []byte) (wire.Reply, wire.Pending) {
	who, brokerEpoch, session, epoch, err := parseFlushNotice(body, nil)
	if err != nil {
		return wire.Reply{None: true, Close: true, Why: "FlushNotice: " + err.Error()}, nil
	}
	var left []int32
	i := int32(0)
	_, _, _, _, _ = parseFlushNotice(body, func(e replica.FlushedEnd) { // checked above
		if f.cfg.Flushed == nil || !f.cfg.Flushed.FollowerFlushed(who, brokerEpoch, e) {
			left = append(left, i)
		}
		i++
	})
	if session != noSession {
		f.replicaSessions.respondNow(who, session, epoch)
	}
	b := make([]byte, 0, 8+4*len(left))
	b = fields.AppendInt16(b, 0)
	b = binary.AppendUvarint(b, uint64(len(left)+1))
	for _, i := range left {
		b = fields.AppendInt32(b, i)
	}
	b = append(b, 0)
	return wire.Reply{Body: b, Flexible: true}, nil
}
