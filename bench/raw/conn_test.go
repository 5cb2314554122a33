// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// countingConn counts the requests that are written to it.
type countingConn struct {
	net.Conn
	requests int
}

func (c *countingConn) Write(p []byte) (int, error) {
	c.requests++
	return len(p), nil
}

func acknowledgements(codes ...int16) *bufio.Reader {
	var frames []byte
	for _, code := range codes {
		topic := kmsg.ProduceResponseTopic{Partitions: []kmsg.ProduceResponseTopicPartition{{}, {Partition: 1, ErrorCode: code}}}
		body := (&kmsg.ProduceResponse{Version: produceVersion, Topics: []kmsg.ProduceResponseTopic{topic}}).AppendTo(make([]byte, 4))
		frames = append(binary.BigEndian.AppendUint32(frames, uint32(len(body))), body...)
	}
	return bufio.NewReader(bytes.NewReader(frames))
}

// stoppingConn closes stop with its third request, and fails after Close.
type stoppingConn struct {
	countingConn
	stop   chan struct{}
	closed atomic.Bool
}

func (c *stoppingConn) Write(p []byte) (int, error) {
	if c.closed.Load() {
		return 0, net.ErrClosed
	}
	if c.requests == 2 {
		close(c.stop)
	}
	return c.countingConn.Write(p)
}

func (c *stoppingConn) Close() error {
	c.closed.Store(true)
	return nil
}

func TestPaceCountsFromWhenARequestWasDue(t *testing.T) {
	broker := &stoppingConn{stop: make(chan struct{})}
	conn := Conn{conn: broker, reader: acknowledgements(0, 0, 0)}
	latencies, err := conn.Pace([]byte{1}, time.Now().Add(-10*time.Hour), time.Hour, broker.stop)
	var hours []int
	for _, l := range latencies {
		hours = append(hours, int(l.Hours()))
	}
	if want := []int{10, 9, 8}; err != nil || !slices.Equal(hours, want) {
		t.Errorf("latencies = %v hours, %v, want %v", hours, err, want)
	}
}

func TestPaceEndsAtARefusal(t *testing.T) {
	conn := Conn{conn: &stoppingConn{stop: make(chan struct{})}, reader: acknowledgements(0, kerr.NotEnoughReplicas.Code)}
	if _, err := conn.Pace([]byte{1}, time.Now(), time.Microsecond, nil); !errors.Is(err, kerr.NotEnoughReplicas) {
		t.Errorf("error = %v, want %v", err, kerr.NotEnoughReplicas)
	}
}

func TestRepeat(t *testing.T) {
	for name, c := range map[string]struct {
		codes              []int16
		sent, acknowledged int
		err                error
	}{
		"all are acknowledged":     {[]int16{0, 0, 0, 0, 0}, 5, 5, nil},
		"one partition refuses":    {[]int16{0, kerr.NotEnoughReplicas.Code}, 3, 0, kerr.NotEnoughReplicas},
		"the broker never answers": {nil, 2, 0, io.EOF},
	} {
		broker := &countingConn{}
		conn := Conn{conn: broker, reader: acknowledgements(c.codes...)}
		latencies, err := conn.Repeat([]byte{1}, 2, func(sent int) bool { return sent < 5 })
		if broker.requests != c.sent || len(latencies) != c.acknowledged || !errors.Is(err, c.err) {
			t.Errorf("%s: %d sent, %d acknowledged, error %v; want %d, %d, %v",
				name, broker.requests, len(latencies), err, c.sent, c.acknowledged, c.err)
		}
	}
}
