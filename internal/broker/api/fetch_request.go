// SPDX-License-Identifier: Apache-2.0

package api

import (
	"gregor/internal/broker/replica"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
)

// fetchRequest has the fields of a request, without its partitions.
type fetchRequest struct {
	version      int16
	replica      int32
	replicaEpoch int64
	maxWait      int32
	minBytes     int32
	maxBytes     int32
	isolation    int8
	sessionID    int32
	sessionEpoch int32
	rack         []byte // borrowed
	partitions   int    // number of those to fetch and to forget
	hasKeyQuery  bool   // some partition has extension.TagKeyQuery
}

// fetchPartition is one partition of a request, and its part of the response.
type fetchPartition struct {
	key                     partitionKey
	sessionPartition        *sessionPartition
	maxBytes                int32
	offset                  int64
	leaderEpoch             int32
	lastFetchedEpoch        int32
	logStart                int64     // of the follower
	flushed, lastTruncation int64     // of the follower, from extension.TagFlushed; -1: not given
	recheck                 bool      // the follower has sent extension.TagRecheck
	cleaned                 int64     // of the follower, from extension.TagCleaned
	query                   *keyQuery // nil unless the partition is read by key

	replicaPartition *replicaPartition // set for a replica's request
	inRequest        bool              // the request names it; otherwise it has changed
	leaderLogEnd     int64             // sent in extension.TagLogEnd; -1: not sent

	partition Partition // nil: not found
	result    replica.Read
	code      int16
	leader    int  // index in fetchState.leaders; -1: none
	omit      bool // from the response
}

// parseFetch reads a request and adds its partitions to s. If s is nil, it only checks the
// body and counts the partitions.
func parseFetch(version int16, body []byte, s *fetchState) (fetchRequest, error) {
	c := newBodyReader(body, version >= 12)
	q := fetchRequest{version: version, replica: -1, replicaEpoch: -1, sessionEpoch: finalEpoch}

	if version <= 14 {
		q.replica = c.Int32()
	}
	q.maxWait = c.Int32()
	q.minBytes = c.Int32()
	q.maxBytes = c.Int32()
	q.isolation = int8(c.Byte())
	if version >= 7 {
		q.sessionID, q.sessionEpoch = c.Int32(), c.Int32()
	}

	topicMin := 3
	if version >= 13 {
		topicMin = 16
	}
	for topics := c.arrayLength(topicMin - 1); topics > 0 && !c.Bad; topics-- {
		topic, id := fetchTopic(&c, version)
		for n := c.arrayLength(16); n > 0 && !c.Bad; n-- {
			p := fetchPartition{leaderEpoch: -1, lastFetchedEpoch: -1, logStart: -1, flushed: -1, leaderLogEnd: -1, leader: -1}
			index := c.Int32()
			if version >= 9 {
				p.leaderEpoch = max(c.Int32(), -1) // as in Kafka, all negative epochs mean none
			}
			p.offset = c.Int64()
			if version >= 12 {
				p.lastFetchedEpoch = max(c.Int32(), -1)
			}
			if version >= 5 {
				p.logStart = c.Int64()
			}
			p.maxBytes = c.Int32()

			c.tags(func(tag int, content *fields.Reader) {
				switch tag {
				case extension.TagFlushed:
					p.flushed, p.lastTruncation = content.Int64(), content.Int64()
				case extension.TagRecheck:
					p.recheck = true
				case extension.TagCleaned:
					p.cleaned = content.Int64()
				case extension.TagKeyQuery:
					q.hasKeyQuery = true
					if s != nil && s.request.readsByKey() {
						p.query = parseKeyQuery(content.Take(len(content.B)))
					}
				}
			})

			q.partitions++
			if s != nil {
				p.key = s.partitionKey(topic, id, index)
				s.partitions = append(s.partitions, p)
			}
		}
		c.tags(nil)
	}

	if version >= 7 {
		for topics := c.arrayLength(topicMin - 1); topics > 0 && !c.Bad; topics-- {
			topic, id := fetchTopic(&c, version)
			for n := c.arrayLength(4); n > 0 && !c.Bad; n-- {
				index := c.Int32()
				q.partitions++
				if s != nil {
					s.forgotten = append(s.forgotten, s.partitionKey(topic, id, index))
				}
			}
			c.tags(nil)
		}
	}

	if version >= 11 {
		q.rack = c.requiredString()
	}
	c.tags(func(tag int, content *fields.Reader) {
		if tag == 1 && version >= 15 {
			q.replica, q.replicaEpoch = content.Int32(), content.Int64()
		}
	})

	if c.Bad {
		return q, errMalformed
	}
	return q, nil
}

func fetchTopic(c *bodyReader, version int16) (name []byte, id [16]byte) {
	if version >= 13 {
		return nil, c.UUID()
	}
	return c.requiredString(), id
}
