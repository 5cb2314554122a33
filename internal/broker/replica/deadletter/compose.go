// SPDX-License-Identifier: Apache-2.0

package deadletter

import (
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/inflight"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/shareheader"
)

const (
	// batchBytes is the size up to which further letters are added to a batch.
	batchBytes = 1 << 20
	// maxClientID is the longest client id in a letter, so that no client can make it too large.
	maxClientID = 255
)

// composer makes one batch of dead letters.
type composer struct {
	group    string
	source   *replica.Partition
	read     func(replica.ReadRequest) (replica.Read, error) // of source; it waits for the store
	copies   bool
	now      int64
	maxBytes int

	// The part of a batch of source that was read last: the batch's base, the part's end, and its records from current on.
	reader     replica.BatchReader
	base, next int64
	records    batch.Reader
	current    batch.Record
	more       bool // current is valid
}

// compose returns a batch with at least one letter, and the offset in source of its last.
func (c *composer) compose(letters []inflight.Letter) (records []byte, last int64, err error) {
	b := batch.NewBuilder(batch.None)
	size := batch.HeaderSize
fill:
	for _, l := range letters {
		for offset := l.First; offset <= l.Last; offset++ {
			m, err := c.message(l, offset)
			if err != nil {
				return nil, 0, err
			}
			size += m.size()
			if size > min(c.maxBytes, batchBytes) && b.Count() > 0 {
				break fill
			}
			b.Append(c.now, m.key, m.value, m.headers...)
			last = offset
		}
	}
	records, err = b.Bytes()
	return records, last, err
}

// message is the content of a dead letter.
type message struct {
	key, value []byte
	headers    []batch.Header
}

// size returns an upper bound for the size of the record.
func (m message) size() int {
	n := 6*binary.MaxVarintLen32 + len(m.key) + len(m.value)
	for _, h := range m.headers {
		n += 2*binary.MaxVarintLen32 + len(h.Key) + len(h.Value)
	}
	return n
}

// message returns the letter for one offset. It has no copy of a record that is gone or too large.
//
// Differs from Kafka: a copy has the record's headers too, without which it could not be sent back.
func (c *composer) message(l inflight.Letter, offset int64) (message, error) {
	plain := message{headers: c.headers(l, offset)}
	if !c.copies {
		return plain, nil
	}
	if found, err := c.seek(offset); !found {
		return plain, err
	}
	m := message{c.current.Key, c.current.Value, append(plain.headers, batch.Header{Key: shareheader.Copied, Value: []byte("true")})}
	for key, value := range c.current.Headers() {
		if batch.IsConditionHeader(key) { // A stored record may have these headers, and the topic would refuse them.
			continue
		}
		// A producer must not be able to say where a letter is from.
		if k := string(key); !strings.HasPrefix(k, shareheader.KafkaPrefix) && !strings.HasPrefix(k, shareheader.GregorPrefix) {
			m.headers = append(m.headers, batch.Header{Key: k, Value: value})
		}
	}
	if batch.HeaderSize+m.size() > c.maxBytes {
		return plain, nil
	}
	return m, nil
}

func (c *composer) headers(l inflight.Letter, offset int64) []batch.Header {
	var out []batch.Header
	text := func(key, value string) {
		if value != "" {
			out = append(out, batch.Header{Key: key, Value: []byte(value)})
		}
	}
	number := func(key string, n int64) { text(key, strconv.FormatInt(n, 10)) }
	text(shareheader.Topic, c.source.Topic())
	number(shareheader.Partition, int64(c.source.Index()))
	number(shareheader.Offset, offset)
	text(shareheader.Group, c.group)
	number(shareheader.DeliveryCount, int64(l.Count))
	text(shareheader.Message, reason(l.Cause))
	text(shareheader.How, l.Cause.String())
	if l.Holder != nil {
		text(shareheader.Member, l.Holder.Member)
		text(shareheader.Client, l.Holder.Client[:min(len(l.Holder.Client), maxClientID)])
		number(shareheader.LastDelivery, l.LastDelivery)
	}
	if l.FirstDelivery != 0 {
		number(shareheader.FirstDelivery, l.FirstDelivery)
	}
	return out
}

// reason returns the value of __dlq.errors.message. Programs compare it, so it is Kafka's where that
// has one (ShareGroupDLQManager.java).
func reason(c inflight.Cause) string {
	switch c {
	case inflight.Unknown:
		return ""
	case inflight.Rejected:
		return "Offset rejected by client."
	case inflight.Expired:
		return "Offset expired."
	}
	return "Offset delivery count exceeded the threshold."
}

// seek makes the record at an offset the current one, if it exists and can be decoded. Offsets must
// ascend.
func (c *composer) seek(offset int64) (found bool, err error) {
	if offset >= c.next {
		if err := c.open(offset); err != nil && !errors.Is(err, kerr.OffsetOutOfRange) {
			return false, err
		}
	}
	for c.more && c.base+int64(c.current.OffsetDelta) < offset {
		c.advance()
	}
	return c.more && c.base+int64(c.current.OffsetDelta) == offset, nil
}

func (c *composer) advance() {
	r, ok, err := c.records.Next()
	c.current, c.more = r, ok && err == nil
}

// open reads the batch with an offset, or the next one.
func (c *composer) open(offset int64) error {
	c.more = false
	read, err := c.read(replica.ReadRequest{
		From: offset, MinOne: true, Isolation: replica.ReadAll, CurrentLeaderEpoch: replica.NoEpoch, LastFetchedEpoch: replica.NoEpoch,
		Recheck: true, // a dead-letter record gets a new checksum, which would hide damage
	})
	if err != nil || read.Slice.N == 0 {
		return err
	}
	if read.Slice.Release != nil {
		defer read.Slice.Release()
	}
	c.reader.Reset(read.Slice)
	if _, err := c.reader.Next(); err != nil {
		return err
	}
	v, err := c.reader.Whole()
	if err != nil {
		return err
	}
	c.base, c.next = v.BaseOffset(), v.NextOffset()
	_ = v.WithBody(func(body []byte) error { // A batch that cannot be decoded gets letters without copies.
		c.copyFrom(batch.NewReader(body, v.Count()), offset)
		c.advance()
		return nil
	})
	return nil
}

// copyFrom keeps the records from an offset on, until they would fill a batch of letters. The whole batch may be a hundred
// times as large. A record that no letter can hold is left out.
func (c *composer) copyFrom(all batch.Reader, offset int64) {
	var part []byte
	var count int32
	for r, ok, err := all.Next(); ok && err == nil; r, ok, err = all.Next() {
		at := c.base + int64(r.OffsetDelta)
		if at < offset || len(r.Key)+len(r.Value) > c.maxBytes {
			continue
		}
		if len(part) >= batchBytes {
			c.next = at
			break
		}
		part = append(part, r.Raw()...)
		count++
	}
	c.records = batch.NewReader(part, count)
}
