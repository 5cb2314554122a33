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

	"gregor/bench/proc"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

const partitions = 6

// settings is the file of both MirrorMakers. Its arguments are the side, both addresses and the size of batches.
const settings = `clusters=%[1]s,target
%[1]s.bootstrap.servers=%[2]s
target.bootstrap.servers=%[3]s
target.producer.batch.size=%[4]d
%[1]s->target.enabled=true
topics=%[1]s
emit.heartbeats.enabled=false
sync.topic.acls.enabled=false
offset-syncs.topic.location=target
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
`

// side is one MirrorMaker. Its name is also that of its topic, and its alias for the source.
type side struct {
	name    string
	command []string
	pid     int
	output  process.Output
	written int64
}

type node struct {
	addr   string
	client *kgo.Client
}

type bench struct {
	dir            string
	source, target node
	sides          [2]*side
	processes      []*process.Process
}

func (b *bench) start(ctx context.Context) (err error) {
	if b.source, err = b.startNode(ctx, "source"); err != nil {
		return err
	}
	if b.target, err = b.startNode(ctx, "target"); err != nil {
		return err
	}
	b.sides = [2]*side{
		{name: "gregor", command: []string{*gregor, "connect-mirror-maker"}},
		// The flags are those of Kafka's scripts. The last one keeps the compilers' threads, and so their clocks.
		{name: "java", command: []string{
			"java", "-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
			"-XX:MaxInlineLevel=15", "-XX:-UseDynamicNumberOfCompilerThreads", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
			"-cp", *classPath, "org.apache.kafka.connect.mirror.MirrorMaker",
		}},
	}
	for _, s := range b.sides {
		if err := b.startSide(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) launch(output *process.Output, command ...string) (pid int, _ error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = output, output
	p, err := process.Start(cmd)
	if err != nil {
		return 0, err
	}
	b.processes = append(b.processes, p)
	return p.Pid(), nil
}

func (b *bench) stop() {
	for _, p := range slices.Backward(b.processes) {
		p.Kill()
	}
}

// startNode starts one that does not sync and soon deletes what has been copied, since only its clients are measured.
func (b *bench) startNode(ctx context.Context, name string) (n node, err error) {
	if n.addr, err = freeport.Addr(); err != nil {
		return n, err
	}

	settings := []string{
		"gregor.durable=false", "group.initial.rebalance.delay.ms=0",
		"log.segment.bytes=16000000", "log.segment.delete.delay.ms=0", "log.retention.check.interval.ms=1000",
	}
	server := localgregor.Node{Program: *gregor, Addr: n.addr, DataDir: filepath.Join(b.dir, name), Settings: settings}
	if err := server.Start(ctx); err != nil {
		return n, err
	}
	b.processes = append(b.processes, server.Process)

	n.client, err = kgo.NewClient(kgo.SeedBrokers(n.addr), kgo.ProducerBatchCompression(kgo.NoCompression()))
	return n, err
}

func (b *bench) startSide(ctx context.Context, s *side) (err error) {
	if _, err := kadm.NewClient(b.source.client).CreateTopic(ctx, partitions, 1, nil, s.name); err != nil {
		return err
	}
	file := filepath.Join(b.dir, s.name+".properties")
	if err := os.WriteFile(file, fmt.Appendf(nil, settings, s.name, b.source.addr, b.target.addr, *batchSize), 0o600); err != nil {
		return err
	}
	s.pid, err = b.launch(&s.output, append(s.command, file)...)
	return err
}

// measure writes records to a side's topic, and returns what its MirrorMaker has used until the copy is complete.
func (b *bench) measure(ctx context.Context, s *side, size, count int) (usage, error) {
	const compilers = " CompilerThre" // Linux cuts "C1 CompilerThread0" to 15 bytes.
	compiledBefore := proc.ThreadClock(s.pid, compilers)
	before, err := proc.Clock(s.pid)
	if err != nil {
		return usage{}, err
	}
	if err := b.write(ctx, s, size, count); err != nil {
		return usage{}, err
	}
	if err := b.awaitCopy(ctx, s); err != nil {
		return usage{}, err
	}
	after, err := proc.Clock(s.pid)
	if err != nil {
		return usage{}, err
	}
	compiled := proc.ThreadClock(s.pid, compilers) - compiledBefore
	gigabytes := float64(size) * float64(count) / 1e9
	return usage{
		secondsPerGB: (after - before - compiled).Seconds() / gigabytes, compilerPerGB: compiled.Seconds() / gigabytes,
		peakMB: proc.Status(s.pid, "VmHWM"),
	}, b.deleteRecords(ctx, s)
}

func (b *bench) write(ctx context.Context, s *side, size, count int) error {
	value := make([]byte, size)
	_, _ = rand.Read(value) // It never fails.
	first := kgo.AbortingFirstErrPromise(b.source.client)
	for range count {
		b.source.client.Produce(ctx, &kgo.Record{Topic: s.name, Value: value}, first.Promise())
	}
	s.written += int64(count)
	return first.Err()
}

// awaitCopy fails unless the copy gets exactly the records that were written.
func (b *bench) awaitCopy(ctx context.Context, s *side) error {
	var copied int64
	for deadline := time.Now().Add(await.Limit); copied < s.written && time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		ends, err := kadm.NewClient(b.target.client).ListEndOffsets(ctx, s.name+"."+s.name)
		if err != nil {
			return err
		}
		copied = 0
		ends.Each(func(end kadm.ListedOffset) { copied += max(end.Offset, 0) })
	}
	if copied != s.written {
		return fmt.Errorf("the copy has %d of %d records", copied, s.written)
	}
	return nil
}

func (b *bench) deleteRecords(ctx context.Context, s *side) error {
	for topic, n := range map[string]node{s.name: b.source, s.name + "." + s.name: b.target} {
		admin := kadm.NewClient(n.client)
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err != nil {
			return err
		}
		if _, err := admin.DeleteRecords(ctx, ends.Offsets()); err != nil {
			return err
		}
	}
	return nil
}
