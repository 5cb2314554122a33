// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

const (
	recordBytes = 1000
	linkName    = "source"
	limit       = 5 * time.Minute
)

type node struct {
	addr   string
	pid    int
	client *kgo.Client
	admin  *kadm.Client
}

// bench has the clusters of one row. Its first error ends ctx, so that all later steps return at once.
type bench struct {
	ctx            context.Context //nolint:containedctx // It carries the first error.
	fail           context.CancelCauseFunc
	dir            string
	source, target node
	processes      []*process.Process
}

// measure runs a row on new clusters.
func measure(ctx context.Context, row func(*bench)) error {
	dir, err := os.MkdirTemp("", "bench-link")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b := &bench{dir: dir}
	b.ctx, b.fail = context.WithCancelCause(ctx)
	defer b.stop()
	b.start()
	if b.ctx.Err() == nil {
		row(b)
	}
	return context.Cause(b.ctx)
}

func (b *bench) check(err error) {
	if err != nil {
		b.fail(err)
	}
}

func (b *bench) freeAddr() string {
	addr, err := freeport.Addr()
	b.check(err)
	return addr
}

func (b *bench) start() {
	first, second := b.freeAddr(), b.freeAddr()
	quorum := localgregor.Quorum{1: b.freeAddr()}
	b.source = b.startNode("source", first, quorum.Settings(1, first)...)
	b.startNode("follower", second, quorum.Settings(2, second)...).client.Close()
	b.target = b.startNode("target", b.freeAddr(), "gregor.link.sources.dir="+b.dir)
	b.check(os.WriteFile(filepath.Join(b.dir, linkName+".properties"), []byte("bootstrap.servers="+first), 0o600))
	b.until(func() bool {
		cluster, err := b.source.admin.BrokerMetadata(b.ctx)
		return err == nil && len(cluster.Brokers) == 2
	})
	b.link(linkstatus.Create)
}

func (b *bench) startNode(name, addr string, settings ...string) node {
	defaults := []string{"gregor.durable=false", "offsets.topic.replication.factor=1", "log.segment.delete.delay.ms=0"}
	data := filepath.Join(b.dir, name)
	server := localgregor.Node{Program: *gregor, Addr: addr, DataDir: data, LogFile: data + ".log", Settings: append(defaults, settings...)}
	n := node{addr: addr}
	b.check(server.Start(b.ctx))
	if server.Process != nil {
		n.pid = server.Pid()
		b.processes = append(b.processes, server.Process)
	}

	n.client = b.connect(addr)
	n.admin = kadm.NewClient(n.client)
	return n
}

func (b *bench) connect(addr string, options ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(addr), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RequestTimeoutOverhead(time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	b.check(err)
	return cl
}

func (b *bench) launch(name string, command ...string) (pid int) {
	p, err := process.StartWithLog(exec.Command(command[0], command[1:]...), filepath.Join(b.dir, name+".log"))
	if err != nil {
		b.fail(err)
		return 0
	}
	b.processes = append(b.processes, p)
	return p.Pid()
}

func (b *bench) stop() {
	b.source.client.Close()
	b.target.client.Close()
	for _, p := range slices.Backward(b.processes) {
		p.Kill()
	}
}

// until polls every 10 ms, or less often if the condition takes long, so that the polls take little of the machine.
func (b *bench) until(done func() bool) {
	for deadline := time.Now().Add(limit); b.ctx.Err() == nil; {
		began := time.Now()
		if done() {
			return
		}
		if began.After(deadline) {
			b.fail(fmt.Errorf("no end after %v", limit))
		}
		time.Sleep(max(10*time.Millisecond, 4*time.Since(began)))
	}
}

// create makes a topic on the source's first broker.
func (b *bench) create(topic string, partitions int) {
	drain := []kadm.AlterConfig{{Name: "gregor.broker.drain", Value: new("true")}}
	_, err := b.source.admin.AlterBrokerConfigs(b.ctx, drain, 2)
	b.check(err)
	b.source.admin.SetTimeoutMillis(int32(limit.Milliseconds()))
	const atOnce = 5000 // One request may not have 10,000 partitions.
	_, err = b.source.admin.CreateTopic(b.ctx, int32(min(partitions, atOnce)), 1, nil, topic)
	b.check(err)
	for have := atOnce; have < partitions; have += atOnce {
		added, err := b.source.admin.UpdatePartitions(b.ctx, min(have+atOnce, partitions), topic)
		b.check(err)
		b.check(added.Error())
	}
	_, err = b.source.admin.AlterBrokerConfigs(b.ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: drain[0].Name}}, 2)
	b.check(err)
}

// fill writes random records in batches of at most 64 KiB.
func (b *bench) fill(topic string, partitions, megabytes int) {
	cl := b.connect(b.source.addr, kgo.ProducerBatchMaxBytes(64<<10), kgo.MaxBufferedRecords(50_000))
	defer cl.Close()
	value, n := make([]byte, recordBytes), megabytes*1_000_000/recordBytes
	_, _ = rand.Read(value) // It never fails.
	run := max(min(64, n/partitions), 1)
	for i := range n {
		record := &kgo.Record{Topic: topic, Partition: int32(i / run % partitions), Value: value}
		cl.Produce(b.ctx, record, func(_ *kgo.Record, err error) { b.check(err) })
	}
	b.check(cl.Flush(b.ctx))
}

// total returns the sum of a topic's end offsets.
func (b *bench) total(n node, topic string) (sum int64) {
	ends, _ := n.admin.ListEndOffsets(b.ctx, topic) // The topic may not exist yet.
	ends.Each(func(o kadm.ListedOffset) { sum += max(o.Offset, 0) })
	return sum
}

// link sends a request about the link, which copies the topics that begin with "link".
func (b *bench) link(action linkstatus.Action) *linkstatus.Link {
	r := linkstatus.Request{Action: action, Link: linkName}
	if action == linkstatus.Create {
		r.Topics = []string{"link.*"}
	}
	// Package brokercall would add the dependencies of the other calls to this module.
	call := extension.Call[linkstatus.Request, linkstatus.Response]{Tag: extension.TagLinks}
	answer, err := call.Do(b.ctx, b.target.client.SeedBrokers()[0], r)
	b.check(err)
	if len(answer.Links) == 0 {
		b.fail(fmt.Errorf("%s is refused: %s", action, answer.Message))
		return &linkstatus.Link{}
	}
	return &answer.Links[0]
}

// mirror creates an empty topic, and waits until the link has its mirror.
func (b *bench) mirror(topic string, partitions int) {
	b.create(topic, partitions)
	b.until(func() bool {
		status := b.link(linkstatus.Status)
		if status.SyncsDone >= status.SyncsAsked {
			b.link(linkstatus.Sync) // Only a round ends a first copy, and those that nobody asks for are five seconds apart.
		}
		m := status.Mirror(topic)
		return m != nil && m.State == linkstatus.Copying && m.Partitions == partitions && m.Lag == 0
	})
}

// catchUp fills a mirror's source while the link is paused, and returns how long the link then takes.
func (b *bench) catchUp(topic string, partitions, megabytes int) time.Duration {
	b.link(linkstatus.Pause)
	b.fill(topic, partitions, megabytes)
	time.Sleep(1500 * time.Millisecond) // The fetchers give their partitions back.
	want := b.total(b.source, topic)
	began := time.Now()
	b.link(linkstatus.Resume)
	b.until(func() bool { return b.total(b.target, topic) == want })
	return time.Since(began)
}
