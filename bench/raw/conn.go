// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Conn is a connection to one broker, for one goroutine. After an error it must be closed.
type Conn struct {
	conn   net.Conn
	reader *bufio.Reader
	frame  []byte
	detach func() bool
}

// Dial connects to a broker. The end of the context also ends the calls of the connection.
func Dial(ctx context.Context, addr string) (*Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return &Conn{conn: conn, reader: bufio.NewReader(conn), detach: context.AfterFunc(ctx, func() { conn.Close() })}, nil
}

// Close closes the connection.
func (c *Conn) Close() {
	c.detach()
	c.conn.Close()
}

// Ask sends a request on a connection of its own and reads the response. The request's version must have no tagged fields.
func Ask(ctx context.Context, addr string, request kmsg.Request, response kmsg.Response) error {
	c, err := Dial(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.Send(request); err != nil {
		return err
	}
	response.SetVersion(request.GetVersion())
	return c.read(response)
}

// Send sends a request, and does not read its response.
func (c *Conn) Send(request kmsg.Request) error {
	_, err := c.conn.Write(formatter.AppendRequest(nil, request, 1))
	return err
}

func (c *Conn) read(response kmsg.Response) error {
	var header [8]byte // It has the length and the correlation id.
	if _, err := io.ReadFull(c.reader, header[:]); err != nil {
		return err
	}
	size := int(binary.BigEndian.Uint32(header[:])) - 4
	if size < 0 || size > 100<<20 {
		return fmt.Errorf("a response claims to have %d bytes", size)
	}
	c.frame = slices.Grow(c.frame[:0], size)[:size]
	if _, err := io.ReadFull(c.reader, c.frame); err != nil {
		return err
	}
	return response.ReadFrom(c.frame)
}

// Repeat sends a request of Produce again and again, with at most depth of them in flight, as long as more says so.
// It returns how long each took to be acknowledged.
func (c *Conn) Repeat(request []byte, depth int, more func(sent int) bool) ([]time.Duration, error) {
	var latencies []time.Duration
	sentAt := make([]time.Time, depth)
	sent := 0
	for {
		for sent-len(latencies) < depth && more(sent) {
			sentAt[sent%depth] = time.Now()
			if _, err := c.conn.Write(request); err != nil {
				return nil, err
			}
			sent++
		}
		if len(latencies) == sent {
			return latencies, nil
		}
		if err := c.readAcknowledgement(); err != nil {
			return nil, err
		}
		latencies = append(latencies, time.Since(sentAt[len(latencies)%depth]))
	}
}

func (c *Conn) readAcknowledgement() error {
	response := kmsg.ProduceResponse{Version: produceVersion}
	if err := c.read(&response); err != nil {
		return err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("produce to partition %d: %w", p.Partition, err)
			}
		}
	}
	return nil
}
