// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/raw"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localgregor"
	"gregor/keys"
)

// node is a Gregor whose topics have one partition each.
type node struct {
	server
	t         *trial
	addr, dir string
	client    *kgo.Client
	conn      *raw.Conn
}

func (t *trial) startGregor(config localgregor.Node) *node {
	n := &node{t: t, addr: t.freeAddr(), dir: t.newDir()}
	config.Addr, config.DataDir = n.addr, n.dir
	if t.profiles != "" {
		n.pprof = t.freeAddr()
		config.Settings = append(config.Settings, "gregor.http.listener="+n.pprof, "gregor.http.pprof.enable=true")
	}
	t.must(config.Start(t.ctx))
	t.atEnd(config.Kill)
	n.pids = []int{config.Pid()}

	var err error
	n.client, err = kgo.NewClient(kgo.SeedBrokers(n.addr), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100*time.Millisecond))
	t.must(err)
	t.atEnd(n.client.Close)
	n.conn, err = raw.Dial(t.ctx, n.addr)
	t.must(err)
	t.atEnd(n.conn.Close)
	return n
}

var conditional = map[string]*string{"gregor.keys": new("conditional")}

func (n *node) create(topic string, settings map[string]*string) {
	admin := kadm.NewClient(n.client)
	_, err := admin.CreateTopic(n.t.ctx, 1, 1, settings, topic)
	n.t.must(err)
	n.t.must(await.Success(time.Minute, func() error {
		ends, err := admin.ListEndOffsets(n.t.ctx, topic)
		return errors.Join(err, ends.Error())
	}))
}

// load appends records without conditions, and returns the node's CPU time until it has indexed them.
func (n *node) load(topic string, records, perBatch int, entityOf func(record int) int, value []byte) time.Duration {
	var key []byte
	request := func(sent int) []byte {
		nextKey := func(i int) []byte {
			key = appendKey(key[:0], entityOf(sent*perBatch+i))
			return key
		}
		return raw.Produce(topic, []int32{0}, raw.KeyedBatch(perBatch, nextKey, value), 1)
	}

	before := n.t.cpu(n.pids...)
	_, err := n.conn.SendEach(request, 64, func(sent int) bool { return sent*perBatch < records })
	n.t.must(err)
	n.awaitIdle(topic)
	return n.t.cpu(n.pids...) - before
}

// awaitIdle waits until indexing and merging have ended, so that their work is not counted for a later operation.
func (n *node) awaitIdle(topic string) {
	const pause = 500 * time.Millisecond
	n.t.must(await.Success(10*time.Minute, func() error {
		used := n.t.cpu(n.pids...)
		before, _ := n.indexSize(topic)
		time.Sleep(pause)
		after, _ := n.indexSize(topic)
		if after != before || n.t.cpu(n.pids...)-used > pause/25 {
			return errors.New("the node does not become idle")
		}
		return nil
	}))
}

func (n *node) indexSize(topic string) (bytes int64, files int) {
	entries, _ := os.ReadDir(filepath.Join(n.dir, topic+"-0", "gregor-keys")) // A topic without an index has no such directory.
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil { // A merge may have removed the file.
			bytes += info.Size()
			files++
		}
	}
	return bytes, files
}

func (n *node) open(topic string) *keys.Topic {
	opened, err := keys.Open(n.t.ctx, keys.Config{Brokers: []string{n.addr}, Topic: topic})
	n.t.must(err)
	n.t.atEnd(opened.Close)
	return opened
}

// reader returns an operation that reads the history of the next entity.
func (n *node) reader(topic string, next func() int, want int) func() error {
	opened := n.open(topic)
	return func() error {
		records, _, err := opened.History(n.t.ctx, keyOf(next()))
		return checkCount(len(records), want, err)
	}
}

// produce appends one event with franz-go, so that appends with and without a condition differ only in their headers.
func (n *node) produce(topic string, entity int, headers ...kgo.RecordHeader) (offset int64, err error) {
	r := &kgo.Record{Topic: topic, Key: appendKey(nil, entity), Value: eventValue, Headers: headers}
	err = n.client.ProduceSync(n.t.ctx, r).FirstErr()
	return r.Offset, err
}

func (n *node) appendAfter(entity int, last int64) (int64, error) {
	expected := []byte("none")
	if last != none {
		expected = strconv.AppendInt(nil, last, 10)
	}
	offset, err := n.produce("events", entity, kgo.RecordHeader{Key: "gregor.expect", Value: expected})
	if errors.Is(err, kerr.InvalidUpdateVersion) {
		return 0, fmt.Errorf("%w: %w", errConflict, err)
	}
	return offset, err
}

func (n *node) appendPlain() error {
	_, err := n.produce("plain", 0)
	return err
}

// cache brings the node's logs and indexes into the page cache, which its writes may have bypassed.
func (n *node) cache() {
	for _, pattern := range []string{"*-0/*.log", "*-0/*.index", "*-0/gregor-keys/*"} {
		names, err := filepath.Glob(filepath.Join(n.dir, pattern))
		n.t.must(err)
		for _, name := range names {
			file, err := os.Open(name)
			n.t.must(err)
			_, err = io.Copy(io.Discard, file)
			n.t.must(errors.Join(err, file.Close()))
		}
	}
}
