// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
)

// unknownEnd is a broker behind a proxy. Its topic a has three records in each of two partitions. The proxy
// refuses the end of partition 0, as a new leader does while its followers cannot fetch.
type unknownEnd struct {
	terminal
	broker    *brokertest.Broker
	refuses   atomic.Bool
	deletions atomic.Int32 // This is the number of DeleteRecords requests.
}

func startWithUnknownEnd(t *testing.T) *unknownEnd {
	proxy := assert.Must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = proxy.Close() })
	u := &unknownEnd{terminal: terminal{t, []string{"-b", proxy.Addr().String()}}}
	u.broker = brokertest.Start(t, brokertest.Override("advertised.listeners=PLAINTEXT://"+proxy.Addr().String()))
	go func() {
		for client, err := proxy.Accept(); err == nil; client, err = proxy.Accept() {
			go u.serve(client)
		}
	}()

	u.broker.Topic("a", 2)
	u.expect("x\ny\nz\n", "produce a -p 0", 0, "")
	u.expect("x\ny\nz\n", "produce a -p 1", 0, "")
	u.refuses.Store(true)
	return u
}

func (u *unknownEnd) serve(client net.Conn) {
	defer func() { _ = client.Close() }()
	broker, err := net.Dial("tcp", u.broker.Addr())
	if err != nil {
		return
	}
	defer func() { _ = broker.Close() }()

	for request := receiveFrame(client); request != nil; request = receiveFrame(client) {
		key := kmsg.Key(binary.BigEndian.Uint16(request))
		if key == kmsg.DeleteRecords {
			u.deletions.Add(1)
		}
		sendFrame(broker, request)
		response := receiveFrame(broker)
		if response == nil {
			return
		}
		if key == kmsg.ListOffsets && u.refuses.Load() {
			response = withoutFirstEnd(request, response)
		}
		if key == kmsg.DescribeShareGroupOffsets && u.refuses.Load() {
			response = withoutFirstLag(request, response)
		}
		sendFrame(client, response)
	}
}

// receiveFrame returns nil once the connection is closed.
func receiveFrame(from net.Conn) []byte {
	var size uint32
	if binary.Read(from, binary.BigEndian, &size) != nil {
		return nil
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(from, frame); err != nil {
		return nil
	}
	return frame
}

func sendFrame(to net.Conn, frame []byte) {
	_, _ = to.Write(kbin.AppendBytes(nil, frame)) // The next read notices a closed connection.
}

// withoutFirstEnd rewrites the response to a ListOffsets request of a flexible version, if that asks for ends.
func withoutFirstEnd(requestFrame, responseFrame []byte) []byte {
	const responseHeader, latest = 5, -1
	header := kbin.Reader{Src: requestFrame[2:]}
	request := kmsg.ListOffsetsRequest{Version: header.Int16()}
	header.Int32()
	header.NullableString()
	kmsg.SkipTags(&header)
	response := kmsg.ListOffsetsResponse{Version: request.Version}
	if request.ReadFrom(header.Src) != nil || response.ReadFrom(responseFrame[responseHeader:]) != nil {
		return nil
	}

	for i, p := range response.Topics[0].Partitions {
		if p.Partition == 0 && request.Topics[0].Partitions[0].Timestamp == latest {
			p.ErrorCode, p.Offset = kerr.OffsetNotAvailable.Code, -1
			response.Topics[0].Partitions[i] = p
		}
	}
	return response.AppendTo(responseFrame[:responseHeader])
}

// withoutFirstLag rewrites the offsets of a share group as its coordinator does, which asks the leaders for their ends.
func withoutFirstLag(requestFrame, responseFrame []byte) []byte {
	const responseHeader = 5
	response := kmsg.DescribeShareGroupOffsetsResponse{Version: int16(binary.BigEndian.Uint16(requestFrame[2:]))}
	if response.ReadFrom(responseFrame[responseHeader:]) != nil {
		return nil
	}

	for _, topic := range response.Groups[0].Topics {
		for i, p := range topic.Partitions {
			if p.Partition == 0 {
				topic.Partitions[i].ErrorCode = kerr.OffsetNotAvailable.Code
			}
		}
	}
	return response.AppendTo(responseFrame[:responseHeader])
}

func (u *unknownEnd) expectStarts(t *testing.T, first, second int64) {
	t.Helper()
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(u.broker.Addr())))
	defer cl.Close()
	starts := assert.Must(kadm.NewClient(cl).ListStartOffsets(t.Context(), "a"))["a"]
	assert.Equal(t, "the starts", []int64{starts[0].Offset, starts[1].Offset}, []int64{first, second})
}

func TestTrimWithAnUnknownEnd(t *testing.T) {
	t.Parallel()
	const leftOut = "partition 0 is left out, because its leader does not know its end"
	for arguments, want := range map[string]struct {
		status        int
		rows, message string
		first, second int64
	}{
		"end":                  {0, "0 0 its end all 1 0 3 3", "warning: the end of partition 0 is not known", 0, 0},
		"end --execute":        {0, "0 0 3 3 1 0 3 3", "", 3, 3},
		"2 --execute":          {1, "1 0 2 2", leftOut, 0, 2},
		"2100-01-01 --execute": {1, "1 0 3 3", leftOut, 0, 3},
		"2 -p 1 --execute":     {0, "1 0 2 2", "", 0, 2},
	} {
		t.Run(arguments, func(t *testing.T) {
			t.Parallel()
			u := startWithUnknownEnd(t)
			table := u.expect("", "topic trim a --before "+arguments, want.status, want.message)
			assert.Equal(t, "the table", strings.Join(strings.Fields(table), " "), "PARTITION OLD START NEW START OFFSETS "+want.rows)
			u.expectStarts(t, want.first, want.second)
		})
	}
}

func TestTrimToAnUnknownEndIsNotRepeated(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*brokertest.Broker){
		"a lost response": func(b *brokertest.Broker) { b.LoseResponse(kmsg.DeleteRecords, 1) },
		"a timeout":       func(b *brokertest.Broker) { b.Fail(kmsg.DeleteRecords, kerr.RequestTimedOut, 1) },
		"another leader":  func(b *brokertest.Broker) { b.Fail(kmsg.DeleteRecords, kerr.NotLeaderForPartition, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startWithUnknownEnd(t)
			fault(u.broker)
			u.expect("", "topic trim a --before end -p 0 --execute", 1, "may have been trimmed")
			assert.Equal(t, "the number of requests", u.deletions.Load(), 1)
		})
	}
}
