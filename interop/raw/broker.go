// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
)

// Broker is one of the two brokers, and what it has told so far.
type Broker struct {
	Name string // kafka or gregor
	Addr string
	Dir  string // its only log directory

	conn        net.Conn
	correlation int32

	topicIDs   map[string][16]byte
	topicNames map[[16]byte]string
	producer   kmsg.InitProducerIDResponse
}

// NewBroker speaks to the broker at addr.
func NewBroker(name, addr, dir string) *Broker {
	return &Broker{Name: name, Addr: addr, Dir: dir, topicIDs: map[string][16]byte{}, topicNames: map[[16]byte]string{}}
}

// Close closes the connection.
func (b *Broker) Close() {
	if b.conn != nil {
		_ = b.conn.Close()
		b.conn = nil
	}
}

// requestTimeout is how long a broker may take for an answer.
const requestTimeout = 10 * time.Second

// answer is what came back for a request.
type answer struct {
	closed bool // the broker closed the connection instead
	resp   kmsg.Response
	extra  int // bytes behind the response
	err    error
}

// frame is a request as it goes out.
type frame struct {
	key, version int16
	body         []byte
	flexible     bool // the header is
	silent       bool // no answer is expected
	text         string
}

func frameOf(req kmsg.Request) frame {
	f := frame{
		key:      req.Key(),
		version:  req.GetVersion(),
		body:     req.AppendTo(nil),
		flexible: req.IsFlexible(),
		text:     describe(reflect.ValueOf(req)),
	}
	if p, ok := req.(*kmsg.ProduceRequest); ok {
		f.silent = p.Acks == 0
	}
	return f
}

func (f frame) append(dst []byte, correlation int32) []byte {
	const client = "raw"
	dst = append(dst, 0, 0, 0, 0)
	dst = binary.BigEndian.AppendUint16(dst, uint16(f.key))
	dst = binary.BigEndian.AppendUint16(dst, uint16(f.version))
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlation))
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(client)))
	dst = append(dst, client...)
	if f.flexible {
		dst = append(dst, 0)
	}
	dst = append(dst, f.body...)
	binary.BigEndian.PutUint32(dst, uint32(len(dst)-4))
	return dst
}

// ask sends a request and reads what comes back.
func (b *Broker) ask(f frame) answer {
	if b.conn == nil {
		c, err := net.DialTimeout("tcp", b.Addr, requestTimeout)
		if err != nil {
			return answer{err: err}
		}
		b.conn = c
	}
	b.correlation++
	_ = b.conn.SetDeadline(time.Now().Add(requestTimeout))
	out := f.append(nil, b.correlation)
	if f.silent {
		// The answer to the next request shows that the connection is still open.
		b.correlation++
		f = frameOf(kmsg.NewPtrApiVersionsRequest())
		out = f.append(out, b.correlation)
	}
	if _, err := b.conn.Write(out); err != nil {
		b.Close()
		return answer{closed: true}
	}
	in, err := b.read()
	if err != nil {
		b.Close()
		if n, ok := errors.AsType[net.Error](err); ok && n.Timeout() {
			return answer{err: fmt.Errorf("no answer within %v", requestTimeout)}
		}
		return answer{closed: true}
	}
	a := decode(f, in)
	if a.err != nil {
		b.Close()
	}
	return a
}

// sendWithRetries repeats a request while the transaction before it is being ended, as clients do.
func (b *Broker) sendWithRetries(f frame) answer {
	for end := time.Now().Add(requestTimeout); ; time.Sleep(20 * time.Millisecond) {
		a := b.ask(f)
		if a.resp == nil || time.Now().After(end) || !strings.Contains(fmt.Sprint(errorsOf(reflect.ValueOf(a.resp))), "[51]") {
			return a
		}
	}
}

// errorsOf lists the error codes of an answer, in brackets.
func errorsOf(v reflect.Value) (out []string) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			return errorsOf(v.Elem())
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			for i := range v.Len() {
				out = append(out, errorsOf(v.Index(i))...)
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name == "ErrorCode" {
				out = append(out, fmt.Sprintf("[%d]", v.Field(i).Int()))
			} else if v.Type().Field(i).IsExported() {
				out = append(out, errorsOf(v.Field(i))...)
			}
		}
	}
	return out
}

func (b *Broker) read() ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(b.conn, head[:]); err != nil {
		return nil, err
	}
	in := make([]byte, binary.BigEndian.Uint32(head[:]))
	_, err := io.ReadFull(b.conn, in)
	if err == nil && (len(in) < 4 || int32(binary.BigEndian.Uint32(in)) != b.correlation) {
		err = fmt.Errorf("an answer to another request")
	}
	return in, err
}

func decode(f frame, in []byte) answer {
	req := kmsg.RequestForKey(f.key)
	if req == nil {
		return answer{err: fmt.Errorf("an answer to key %d, which has none", f.key)}
	}
	resp := req.ResponseKind()
	resp.SetVersion(f.version)
	versions := f.key == int16(kmsg.ApiVersions)
	if versions && (f.version < 0 || f.version > resp.MaxVersion() || (len(in) > 6 && in[5] == 35)) {
		resp.SetVersion(0) // UNSUPPORTED_VERSION is told in version 0
	}
	in = in[4:]
	if resp.IsFlexible() && !versions {
		if len(in) == 0 || in[0] != 0 {
			return answer{err: fmt.Errorf("tags in a response header")}
		}
		in = in[1:]
	}
	if err := resp.ReadFrom(in); err != nil {
		return answer{err: fmt.Errorf("answer to %s version %d: %w", kmsg.NameForKey(f.key), f.version, err)}
	}
	return answer{resp: resp, extra: len(in) - len(resp.AppendTo(nil))}
}

// topicID is the broker's id of a topic.
func (b *Broker) topicID(name string) [16]byte { return b.topicIDs[name] }

// learnTopics asks for the ids of all topics.
func (b *Broker) learnTopics() error {
	req := kmsg.NewPtrMetadataRequest()
	req.SetVersion(12)
	a := b.ask(frameOf(req))
	if a.resp == nil {
		return fmt.Errorf("%s: metadata: %w", b.Name, cmp.Or(a.err, errors.New("no response")))
	}
	for _, t := range a.resp.(*kmsg.MetadataResponse).Topics {
		b.topicIDs[*t.Topic] = t.TopicID
		b.topicNames[t.TopicID] = *t.Topic
		for _, p := range t.Partitions {
			req := kmsg.NewPtrListOffsetsRequest()
			req.Version, req.ReplicaID = 6, -1
			req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: *t.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
				{Partition: p.Partition, CurrentLeaderEpoch: -1, Timestamp: -1}}}}
			if err := b.until(req); err != nil {
				return err
			}
		}
	}
	return nil
}

// until repeats a request until it succeeds, while coordinators and leaders start.
func (b *Broker) until(req kmsg.Request) error {
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		a := b.ask(frameOf(req))
		if a.resp == nil {
			return fmt.Errorf("%s: %s: %s", b.Name, kmsg.NameForKey(req.Key()), a.outcome())
		}
		code := int16(0)
		switch resp := a.resp.(type) {
		case *kmsg.CreateTopicsResponse:
			for _, t := range resp.Topics {
				code = max(code, t.ErrorCode)
			}
		case *kmsg.ListOffsetsResponse:
			code = resp.Topics[0].Partitions[0].ErrorCode
		case *kmsg.UpdateFeaturesResponse:
			code = resp.ErrorCode
		case *kmsg.FindCoordinatorResponse:
			code = resp.ErrorCode
			for _, c := range resp.Coordinators {
				code = c.ErrorCode
			}
		case *kmsg.ReadShareGroupStateSummaryResponse:
			code = resp.Topics[0].Partitions[0].ErrorCode
		case *kmsg.InitProducerIDResponse:
			code = resp.ErrorCode
			b.producer = *resp
		case *kmsg.OffsetCommitResponse:
			code = resp.Topics[0].Partitions[0].ErrorCode
		case *kmsg.ProduceResponse:
			code = resp.Topics[0].Partitions[0].ErrorCode
		}
		if code == 0 {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("%s: %s: error %d", b.Name, kmsg.NameForKey(req.Key()), code)
		}
	}
}

// begin writes first records, commits an offset and takes a producer id.
func (b *Broker) begin() error {
	f := filler{b: b, key: kmsg.Produce}
	commit := filler{b: b, key: kmsg.OffsetCommit}
	offsets := commit.request(2).(*kmsg.OffsetCommitRequest)
	offsets.Group = group
	producer := filler{b: b, key: kmsg.InitProducerID}
	ids := producer.request(4).(*kmsg.InitProducerIDRequest)
	name := txnID
	ids.TransactionalID = &name
	for _, req := range []kmsg.Request{f.request(9), offsets, ids} {
		if err := b.until(req); err != nil {
			return err
		}
	}
	return nil
}

// awaitCreated learns the topics of a request. Kafka's controller answers before its broker knows them.
func (b *Broker) awaitCreated(create *kmsg.CreateTopicsRequest) error {
	return await.Success(time.Minute, func() error {
		if err := b.learnTopics(); err != nil {
			return err
		}
		for _, t := range create.Topics {
			if b.topicID(t.Topic) == [16]byte{} {
				return fmt.Errorf("%s does not list the topic %s", b.Name, t.Topic)
			}
		}
		return nil
	})
}
