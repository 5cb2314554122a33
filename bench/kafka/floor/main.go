// SPDX-License-Identifier: Apache-2.0

// Command floor shows the least that a broker in Go can cost. It reads frames, verifies each batch's checksum, counts its records,
// and responds. It stores nothing and serves only producers, with one goroutine for each connection.
package main

import (
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/nonblocking"
)

var listen = flag.String("listen", "127.0.0.1:9292", "address to listen on")

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}

func main() {
	flag.Parse()
	debug.SetGCPercent(400)
	f := &floor{topics: map[string]*topic{}}
	l, err := net.Listen("tcp", *listen)
	check(err)

	for {
		c, err := l.Accept()
		check(err)
		go f.serve(c.(*net.TCPConn))
	}
}

type floor struct {
	mu     sync.Mutex // guards topics
	topics map[string]*topic
}

type topic struct {
	ends []atomic.Int64 // It has the end offset of each partition.
}

// conn is one connection.
type conn struct {
	f    *floor
	buf  []byte
	r, w int
	out  []byte
}

func (f *floor) serve(tcp *net.TCPConn) {
	defer tcp.Close()
	nc := nonblocking.Conn(tcp)
	c := &conn{f: f, buf: make([]byte, 64<<10)}
	for {
		for c.w-c.r >= 4 {
			n := int(binary.BigEndian.Uint32(c.buf[c.r:]))
			if c.w-c.r < 4+n {
				if len(c.buf)-c.r < 4+n {
					b := c.buf
					if len(b) < 4+n {
						b = make([]byte, 4+n)
					}
					c.w = copy(b, c.buf[c.r:c.w])
					c.buf, c.r = b, 0
				}
				break
			}
			if !c.request(c.buf[c.r+4 : c.r+4+n]) {
				return
			}
			c.r += 4 + n
		}
		if c.r == c.w {
			c.r, c.w = 0, 0
		}
		if len(c.out) > 0 {
			if _, err := nc.Write(c.out); err != nil {
				return
			}
			c.out = c.out[:0]
		}
		if c.w == len(c.buf) {
			c.w = copy(c.buf, c.buf[c.r:c.w])
			c.r = 0
		}
		n, err := nc.Read(c.buf[c.w:])
		if err != nil {
			return
		}
		c.w += n
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (c *conn) request(b []byte) bool {
	key, version := int16(binary.BigEndian.Uint16(b)), int16(binary.BigEndian.Uint16(b[2:]))
	correlation := b[4:8]
	body := b[10+max(0, int(int16(binary.BigEndian.Uint16(b[8:])))):]
	at := len(c.out)
	c.out = append(c.out, 0, 0, 0, 0)
	c.out = append(c.out, correlation...)
	if kmsg.Key(key) == kmsg.Produce {
		c.produce(body)
	} else if !c.other(key, version, body) {
		return false
	}
	binary.BigEndian.PutUint32(c.out[at:], uint32(len(c.out)-at-4))
	return true
}

// take reads fields from a body without checking it.
type take struct{ b []byte }

func (t *take) i16() int16  { v := binary.BigEndian.Uint16(t.b); t.b = t.b[2:]; return int16(v) }
func (t *take) i32() int32  { v := binary.BigEndian.Uint32(t.b); t.b = t.b[4:]; return int32(v) }
func (t *take) str() []byte { return t.n(int(t.i16())) }
func (t *take) n(n int) []byte {
	n = max(n, 0)
	v := t.b[:n]
	t.b = t.b[n:]
	return v
}

func (f *floor) topic(name []byte) *topic {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.topics[string(name)]
}

// produce serves versions 3 to 7.
func (c *conn) produce(body []byte) {
	t := take{body}
	t.str()
	t.i16()
	t.i32()
	topics := t.i32()
	b := binary.BigEndian.AppendUint32(c.out, uint32(topics))
	for range topics {
		name := t.str()
		top := c.f.topic(name)
		b = binary.BigEndian.AppendUint16(b, uint16(len(name)))
		b = append(b, name...)
		n := t.i32()
		b = binary.BigEndian.AppendUint32(b, uint32(n))
		for range n {
			i := t.i32()
			batch := t.n(int(t.i32()))
			base, code := int64(-1), uint16(3)
			if top != nil {
				verify(batch)
				count := records(batch)
				base, code = top.ends[i].Add(count)-count, 0
			}
			b = binary.BigEndian.AppendUint32(b, uint32(i))
			b = binary.BigEndian.AppendUint16(b, code)
			b = binary.BigEndian.AppendUint64(b, uint64(base))
			b = binary.BigEndian.AppendUint64(b, 1<<64-1)
			b = binary.BigEndian.AppendUint64(b, 0)
		}
	}
	c.out = binary.BigEndian.AppendUint32(b, 0)
}

func verify(batch []byte) {
	if crc32.Checksum(batch[21:], castagnoli) != binary.BigEndian.Uint32(batch[17:]) {
		check(errors.New("a batch's checksum is wrong"))
	}
}

func records(batch []byte) int64 { return int64(binary.BigEndian.Uint32(batch[23:])) + 1 }

// served has the supported versions, none of them flexible.
var served = map[int16][2]int16{0: {3, 7}, 2: {1, 5}, 3: {1, 8}, 18: {0, 2}, 19: {0, 4}, 20: {0, 3}, 22: {0, 1}}

func (c *conn) other(key, version int16, body []byte) bool {
	if key == 18 {
		r := kmsg.NewPtrApiVersionsResponse()
		if version > 2 {
			r.ErrorCode, version = 35, 0
		}
		r.Version = version
		for k, v := range served {
			a := kmsg.NewApiVersionsResponseApiKey()
			a.ApiKey, a.MinVersion, a.MaxVersion = k, v[0], v[1]
			r.ApiKeys = append(r.ApiKeys, a)
		}
		c.out = r.AppendTo(c.out)
		return true
	}
	q := kmsg.RequestForKey(key)
	if q == nil {
		return false
	}
	q.SetVersion(version)
	if q.ReadFrom(body) != nil {
		return false
	}
	s := q.ResponseKind()
	s.SetVersion(version)
	switch q := q.(type) {
	case *kmsg.MetadataRequest:
		c.f.metadata(q, s.(*kmsg.MetadataResponse))
	case *kmsg.CreateTopicsRequest:
		c.f.create(q, s.(*kmsg.CreateTopicsResponse))
	case *kmsg.DeleteTopicsRequest:
		c.f.remove(q, s.(*kmsg.DeleteTopicsResponse))
	case *kmsg.ListOffsetsRequest:
		c.f.offsets(q, s.(*kmsg.ListOffsetsResponse))
	case *kmsg.InitProducerIDRequest:
		s.(*kmsg.InitProducerIDResponse).ProducerID = time.Now().UnixNano()
	default:
		return false
	}
	c.out = s.AppendTo(c.out)
	return true
}

func (f *floor) metadata(q *kmsg.MetadataRequest, s *kmsg.MetadataResponse) {
	host, port, err := net.SplitHostPort(*listen)
	check(err)
	b := kmsg.NewMetadataResponseBroker()
	b.NodeID, b.Host = 1, host
	_, err = fmt.Sscan(port, &b.Port)
	check(err)
	s.Brokers, s.ControllerID = append(s.Brokers, b), 1
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, want := range q.Topics {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic, t.ErrorCode = want.Topic, 3
		if have := f.topics[*want.Topic]; have != nil {
			t.ErrorCode = 0
			for i := range have.ends {
				p := kmsg.NewMetadataResponseTopicPartition()
				p.Partition = int32(i)
				p.Leader = 1
				p.Replicas = []int32{1}
				p.ISR = []int32{1}
				t.Partitions = append(t.Partitions, p)
			}
		}
		s.Topics = append(s.Topics, t)
	}
}

func (f *floor) create(q *kmsg.CreateTopicsRequest, s *kmsg.CreateTopicsResponse) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, want := range q.Topics {
		f.topics[want.Topic] = &topic{ends: make([]atomic.Int64, want.NumPartitions)}
		r := kmsg.NewCreateTopicsResponseTopic()
		r.Topic = want.Topic
		s.Topics = append(s.Topics, r)
	}
}

func (f *floor) remove(q *kmsg.DeleteTopicsRequest, s *kmsg.DeleteTopicsResponse) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range q.TopicNames {
		delete(f.topics, name)
		r := kmsg.NewDeleteTopicsResponseTopic()
		r.Topic = &name
		s.Topics = append(s.Topics, r)
	}
}

func (f *floor) offsets(q *kmsg.ListOffsetsRequest, s *kmsg.ListOffsetsResponse) {
	for _, want := range q.Topics {
		t := kmsg.NewListOffsetsResponseTopic()
		t.Topic = want.Topic
		for _, wp := range want.Partitions {
			p := kmsg.NewListOffsetsResponseTopicPartition()
			p.Partition, p.Offset = wp.Partition, 0
			if wp.Timestamp == -1 {
				p.Offset = f.topic([]byte(want.Topic)).ends[wp.Partition].Load()
			}
			t.Partitions = append(t.Partitions, p)
		}
		s.Topics = append(s.Topics, t)
	}
}
