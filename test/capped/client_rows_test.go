// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"gregor/internal/protocol/batch"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/freeport"
)

// The rows of this file are about what clients do.

// allMetadata has 300 clients that ask at once for all of that many partitions.
func allMetadata() row {
	const clients = 300
	return row{
		name: "all-metadata", large: 10_000, need: partitionNeed, short: true,
		grow: func(r *trial, from, to int) {
			r.eachTopic(from, to, func(topic string) { r.createTopic(topic, r.small) })

			var all []conn
			for range clients {
				all = append(all, r.dial())
			}
			for _, c := range all {
				r.must(c.send(frameOf(&kmsg.MetadataRequest{Version: 8})))
			}

			var readers errgroup.Group
			for _, c := range all {
				readers.Go(func() error { return c.skipResponse(to * 30) }) // A partition takes 34 bytes.
			}
			r.must(readers.Wait())
		},
		verify: func(r *trial, size int) { r.eachTopic(0, size, func(topic string) { r.awaitTopic(topic, r.small) }) },
	}
}

// skipResponse reads a response of at least some bytes, and closes the connection.
func (c conn) skipResponse(least int) error {
	defer c.Close()
	size, err := c.size()
	if err != nil {
		return err
	}
	if int(size) < least {
		return fmt.Errorf("a response has %d bytes, want at least %d", size, least)
	}
	_, err = io.CopyN(io.Discard, c, int64(size))
	return err
}

const paddedPartitions, paddedBytes = 35, 900_000

// compressedReaders has that many records of 900 KB, which zstd makes 200 bytes. Each service reads them all, and all at once.
func compressedReaders() row {
	return row{
		name: "compressed-readers", large: 700, short: true,
		grow: func(r *trial, from, to int) {
			if from == 0 {
				r.createTopic("padded", paddedPartitions)
			}
			record := batchOf(batch.Zstd, now(), nil, bytes.Repeat([]byte("x"), paddedBytes))
			for i := from; i < to; i++ {
				r.write("padded", i%paddedPartitions, record)
			}

			var readers errgroup.Group
			for _, read := range []func(*trial, int) error{follow, consume, search, sink} {
				readers.Go(func() error { return read(r, to) })
			}
			r.must(readers.Wait())
		},
		verify: func(r *trial, size int) { r.expectRecords("padded", paddedPartitions, size) },
	}
}

// A sequence checks that the records of each partition arrive once and in order.
type sequence struct {
	next  [paddedPartitions]int64
	count int
}

type position struct {
	Partition int
	Offset    int64
}

func (s *sequence) add(p position) error {
	if p.Offset != s.next[p.Partition] {
		return fmt.Errorf("partition %d delivers offset %d, want %d", p.Partition, p.Offset, s.next[p.Partition])
	}
	s.next[p.Partition]++
	s.count++
	return nil
}

// positionsIn returns the positions of the gateway's records. It cuts out their values, which take long to parse.
func positionsIn(text []byte) (positions []position, err error) {
	for {
		before, rest, found := bytes.Cut(text, []byte(`"partition":`))
		if !found {
			return positions, nil
		}
		if len(before) < paddedBytes {
			return nil, fmt.Errorf("a record has %d bytes before its position, want its value of %d", len(before), paddedBytes)
		}

		var p position
		object := io.MultiReader(strings.NewReader(`{"partition":`), bytes.NewReader(rest))
		if err := json.NewDecoder(object).Decode(&p); err != nil {
			return nil, err
		}
		positions, text = append(positions, p), rest
	}
}

func (s *sequence) addAll(text []byte) error {
	positions, err := positionsIn(text)
	for _, p := range positions {
		err = errors.Join(err, s.add(p))
	}
	return err
}

func follow(r *trial, size int) error {
	events, err := open(r.t.Context(), http.MethodGet, r.gateway+"/v3/clusters/-/topics/padded/records?from=earliest", "")
	if err != nil {
		return err
	}
	defer events.Close()

	var s sequence
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 2*paddedBytes)
	for s.count < size && lines.Scan() {
		if err := s.addAll(lines.Bytes()); err != nil {
			return fmt.Errorf("the follower: %w", err)
		}
	}
	if s.count < size {
		return fmt.Errorf("the follower gets %d records (%w), want %d", s.count, lines.Err(), size)
	}
	return nil
}

func consume(r *trial, size int) error {
	ctx, group := r.t.Context(), fmt.Sprintf("%s/consumers/g%d", r.gateway, size)
	if _, err := call(ctx, http.MethodPost, group, `{"name":"one","format":"binary","auto.offset.reset":"earliest"}`); err != nil {
		return err
	}
	if _, err := call(ctx, http.MethodPost, group+"/instances/one/subscription", `{"topics":["padded"]}`); err != nil {
		return err
	}

	var s sequence
	for deadline := time.Now().Add(patience); s.count < size; {
		if time.Now().After(deadline) {
			return fmt.Errorf("the consumer gets %d records, want %d", s.count, size)
		}
		text, err := call(ctx, http.MethodGet, group+"/instances/one/records", "")
		if err := errors.Join(err, s.addAll([]byte(text))); err != nil {
			return fmt.Errorf("the consumer: %w", err)
		}
	}
	_, err := call(ctx, http.MethodDelete, group+"/instances/one", "")
	return err
}

// search looks for a text that no record has, so it reads them all.
func search(r *trial, size int) error {
	events, err := call(r.t.Context(), http.MethodPost, r.admin+"/console/api/records/search", `{"topic":"padded","filter":"absent"}`)
	if err != nil {
		return err
	}

	var last struct {
		Total, Left int
		Ended       bool
	}
	_, data, _ := strings.Cut(events[max(strings.LastIndex(events, "data:"), 0):], ":")
	if json.NewDecoder(strings.NewReader(data)).Decode(&last) != nil || !last.Ended || last.Left != 0 || last.Total != size {
		return fmt.Errorf("the console's search ends with %.500s, want it to have read %d records", data, size)
	}
	return nil
}

func sink(r *trial, size int) error {
	ctx, name := r.t.Context(), fmt.Sprint("sink", size)
	file := filepath.Join(r.folder, name)
	defer os.Remove(file)
	config := fmt.Sprintf(`{"connector.class":"file-sink","topics":"padded","file":%q,
		"key.converter":"org.apache.kafka.connect.storage.StringConverter",
		"value.converter":"org.apache.kafka.connect.storage.StringConverter"}`, file)
	if _, err := call(ctx, http.MethodPut, r.connect+"/connectors/"+name+"/config", config); err != nil {
		return err
	}

	written, want := int64(0), int64(size)*(paddedBytes+1)
	for deadline := time.Now().Add(patience); written < want && time.Now().Before(deadline) && !r.process.Ended(); {
		time.Sleep(200 * time.Millisecond)
		if info, err := os.Stat(file); err == nil {
			written = info.Size()
		}
	}
	if written != want {
		return fmt.Errorf("the sink has written %d bytes, want %d", written, want)
	}
	_, err := call(ctx, http.MethodDelete, r.connect+"/connectors/"+name, "")
	return err
}

// keepConnections returns a row's verify. It opens connections until there are that many, and each must answer a request.
func keepConnections(open func(*trial) conn) func(*trial, int) {
	var kept []conn
	var pid int
	return func(r *trial, size int) {
		if pid != r.process.Pid() {
			kept, pid = nil, r.process.Pid()
		}
		for len(kept) < size {
			kept = append(kept, open(r))
		}

		for i, c := range kept {
			if _, err := ask[*kmsg.ApiVersionsResponse](c, &kmsg.ApiVersionsRequest{}); err != nil {
				r.must(fmt.Errorf("connection %d: %w", i, err))
			}
		}
	}
}

func idleConnections() row {
	return row{
		name: "idle-connections", large: 5000, need: need{bytes: 20 << 10, idle: time.Microsecond},
		grow: func(*trial, int, int) {}, verify: keepConnections((*trial).dial),
	}
}

func idleTLSConnections() row {
	var addr string
	roots := x509.NewCertPool()
	return row{
		name: "idle-tls-connections", large: 2000, need: need{bytes: 48 << 10, idle: time.Microsecond},
		prepare: func(r *trial) {
			authority := certstest.New(r.t, "authority")
			roots.AppendCertsFromPEM([]byte(authority.PEM))
			_, keys := authority.Files(r.t, r.folder, "localhost")
			addr = assert.Must(freeport.Addr())
			r.set(fmt.Sprintf("listeners=PLAINTEXT://%s,SSL://%s,CONTROLLER://%s", r.broker, addr, r.controller), "ssl.keystore.location="+keys)
		},
		grow: func(*trial, int, int) {},
		verify: keepConnections(func(r *trial) conn {
			c, err := tls.Dial("tcp", addr, &tls.Config{RootCAs: roots, ServerName: "localhost"})
			r.must(err)
			r.held = append(r.held, conn{c})
			return conn{c}
		}),
	}
}

// slowClients has that many clients that write 4 MB with a pause in the middle. While the node is measured, as many have stopped in
// the middle of such a request, and as many do not read a response of that size.
func slowClients() row {
	const partitions, requestShare = 4, 40 * mib
	record := batchOf(batch.None, now(), nil, make([]byte, 1_000_000))
	req := produceRequest("large", 0, record, record, record, record)
	frame := frameOf(req)
	var stalled []conn

	return row{
		name: "slow-clients", large: 200, need: need{bytes: 100 << 10, idle: 20 * time.Microsecond, caches: requestShare},
		grow: func(r *trial, from, to int) {
			if from == 0 {
				r.createTopic("large", partitions)
			}
			for _, c := range stalled {
				c.Close()
			}

			var writers errgroup.Group
			for range to - from {
				c := r.dial()
				writers.Go(func() error { return writeSlowly(c, req, frame) })
			}
			r.must(writers.Wait())
		},
		verify: func(r *trial, size int) {
			r.expectRecords("large", partitions, partitions*size)

			stalled = nil
			for range size {
				writer, reader := r.dial(), r.dial()
				stalled = append(stalled, writer, reader)
				go func() { _ = writer.send(frame[:len(frame)/2]) }() // The node may close a connection that stalls.
				r.must(reader.send(frameOf(fetchRequest("large", 0, 0))))
			}
		},
	}
}

func writeSlowly(c conn, req kmsg.Request, frame []byte) error {
	defer c.Close()
	if err := c.send(frame[:len(frame)/2]); err != nil {
		return err
	}
	time.Sleep(300 * time.Millisecond)
	if err := c.send(frame[len(frame)/2:]); err != nil {
		return err
	}

	resp, err := c.receive(req)
	if err != nil {
		return err
	}
	_, err = produced(resp.(*kmsg.ProduceResponse))
	return err
}
