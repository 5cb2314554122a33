// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// A conn sends single requests, and repeats none. So it costs the node nothing while it is idle, and hides no error.
type conn struct{ net.Conn }

func dial(addr string) (conn, error) {
	c, err := net.DialTimeout("tcp", addr, patience)
	return conn{c}, err
}

func frameOf(req kmsg.Request) []byte { return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1) }

func (c conn) send(frame []byte) error {
	_ = c.SetDeadline(time.Now().Add(patience)) // The write reports a closed connection.
	_, err := c.Write(frame)
	return err
}

// size reads the length of the next response.
func (c conn) size() (size int32, err error) {
	err = binary.Read(c, binary.BigEndian, &size)
	return size, err
}

func (c conn) receive(req kmsg.Request) (kmsg.Response, error) {
	size, err := c.size()
	if err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c, frame); err != nil {
		return nil, err
	}

	resp, header := req.ResponseKind(), 4
	if resp.IsFlexible() {
		header++
	}
	return resp, resp.ReadFrom(frame[header:])
}

func ask[Response kmsg.Response](c conn, req kmsg.Request) (resp Response, err error) {
	if err := c.send(frameOf(req)); err != nil {
		return resp, err
	}
	got, err := c.receive(req)
	if err != nil {
		return resp, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
	}
	return got.(Response), nil
}

func batchOf(codec batch.Codec, millis int64, key, value []byte) []byte {
	b := batch.NewBuilder(codec)
	b.Append(millis, key, value)
	return assert.Must(b.Bytes())
}

func now() int64 { return time.Now().UnixMilli() }

// produceRequest has one batch for each partition from first on.
func produceRequest(topic string, first int, batches ...[]byte) *kmsg.ProduceRequest {
	t := kmsg.ProduceRequestTopic{Topic: topic}
	for i, b := range batches {
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(first + i), Records: b})
	}
	return &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: int32(patience.Milliseconds()), Topics: []kmsg.ProduceRequestTopic{t}}
}

// produced returns the offset of the first partition's batch.
func produced(resp *kmsg.ProduceResponse) (offset int64, err error) {
	for _, p := range resp.Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return 0, fmt.Errorf("writing to %s-%d: %w", resp.Topics[0].Topic, p.Partition, err)
		}
	}
	return resp.Topics[0].Partitions[0].BaseOffset, nil
}

func (c conn) produce(topic string, first int, batches ...[]byte) (offset int64, err error) {
	resp, err := ask[*kmsg.ProduceResponse](c, produceRequest(topic, first, batches...))
	if err != nil {
		return 0, err
	}
	return produced(resp)
}

func fetchRequest(topic string, partition int, offset int64) *kmsg.FetchRequest {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset = int32(partition), offset
	p.PartitionMaxBytes = 8 * mib

	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxBytes = 11, 8*mib
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}

// read visits the batches from an offset to the end of a partition.
func (c conn) read(topic string, partition int, offset int64, visit func(batch.View) error) error {
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		resp, err := ask[*kmsg.FetchResponse](c, fetchRequest(topic, partition, offset))
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 {
			return fmt.Errorf("reading %s-%d: no topic, and error code %d", topic, partition, resp.ErrorCode)
		}
		p := resp.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return fmt.Errorf("reading %s-%d at %d: %w", topic, partition, offset, err)
		}

		for v, rest, err := batch.Next(p.RecordBatches); !errors.Is(err, batch.ErrIncomplete); v, rest, err = batch.Next(rest) {
			if err != nil {
				return err
			}
			if err := errors.Join(v.CheckCRC(), visit(v)); err != nil {
				return err
			}
			offset = v.NextOffset()
		}

		if offset >= p.HighWatermark {
			return nil
		}
		if len(p.RecordBatches) == 0 {
			time.Sleep(5 * time.Millisecond) // The node downloads a tiered segment.
		}
	}
	return fmt.Errorf("reading %s-%d stays at offset %d", topic, partition, offset)
}
