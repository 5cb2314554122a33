// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/internal/stats"
	"gregor/bench/proc"
)

func (b *bench) rates() {
	for _, partitions := range []int{1, 1000} {
		var link, follower []float64
		for round := range *rounds {
			l, f := b.rate(fmt.Sprintf("link-%d-%d", partitions, round), partitions)
			link, follower = append(link, l), append(follower, f)
		}
		b.printRow(fmt.Sprintf("Rate of catching up, partitions: %d", partitions), "MB/s",
			stats.Median(link), "a new follower", stats.Median(follower))
	}
}

// rate returns the MB/s of the link and of a new follower. Both begin with logs that exist and are empty.
func (b *bench) rate(topic string, partitions int) (link, follower float64) {
	b.mirror(topic, partitions)
	link = float64(*megabytes) / b.catchUp(topic, partitions, *megabytes).Seconds()

	throttle := func(rate string) {
		setting := []kadm.AlterConfig{{Name: "follower.replication.throttled.rate", Value: &rate}}
		_, err := b.source.admin.AlterBrokerConfigs(b.ctx, setting, 2)
		b.check(err)
	}
	throttle("1")
	throttled := []kadm.AlterConfig{{Name: "follower.replication.throttled.replicas", Value: new("*")}}
	_, err := b.source.admin.AlterTopicConfigs(b.ctx, throttled, topic)
	b.check(err)
	var assignment kadm.AlterPartitionAssignmentsReq
	var all kadm.TopicsSet
	for p := range int32(partitions) {
		assignment.Assign(topic, p, []int32{1, 2})
		all.Add(topic, p)
	}
	_, err = b.source.admin.AlterPartitionAssignments(b.ctx, assignment)
	b.check(err)
	size := func(broker int32) (bytes int64, logs int) {
		dirs, err := b.source.admin.DescribeBrokerLogDirs(b.ctx, broker, all)
		b.check(err)
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) { bytes, logs = bytes+p.Size, logs+1 })
		return bytes, logs
	}
	b.until(func() bool {
		_, logs := size(2)
		return logs == partitions
	})
	time.Sleep(500 * time.Millisecond) // The throttle lets the first fetch through.
	want, _ := size(1)
	had, _ := size(2)
	began := time.Now()
	throttle("9000000000000")
	// The time counts from the first byte that the follower gets, because it may be waiting for its throttle.
	b.until(func() bool {
		have, _ := size(2)
		if have == had {
			began = time.Now()
		}
		return have >= want
	})
	follower = float64(want-had) / 1e6 / time.Since(began).Seconds()
	for _, n := range []node{b.source, b.target} {
		_, err = n.admin.DeleteTopic(b.ctx, topic)
		b.check(err)
	}
	return link, follower
}

func (b *bench) latency() {
	b.mirror("link", 1)
	target, source := b.delays("link")
	b.printRow("p99 from producer to consumer, 10,000 records a second", "ms", target, "the source's consumer", source)
}

// delays produces to partition 0, and returns the 99th percentiles at a consumer of each cluster.
func (b *bench) delays(topic string) (target, source float64) {
	const perSecond, warmUp = 10_000, time.Second
	n, began := int((warmUp+*duration).Seconds()*perSecond), time.Now()
	ctx, cancel := context.WithTimeout(b.ctx, *duration+time.Minute)
	defer cancel()
	ends, err := b.source.admin.ListEndOffsets(ctx, topic)
	b.check(err)
	from := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(ends[topic][0].Offset)}}
	var consuming sync.WaitGroup
	for addr, p99 := range map[string]*float64{b.target.addr: &target, b.source.addr: &source} {
		consuming.Go(func() {
			cl := b.connect(addr, kgo.ConsumePartitions(from))
			defer cl.Close()
			var delays []float64
			for len(delays) < n && ctx.Err() == nil {
				cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
					delays = append(delays, (time.Since(began)-time.Duration(binary.BigEndian.Uint64(r.Value))).Seconds()*1000)
				})
			}
			b.check(ctx.Err())
			if measured := delays[min(int(warmUp.Seconds()*perSecond), len(delays)):]; len(measured) > 0 {
				slices.Sort(measured)
				*p99 = measured[len(measured)*99/100]
			}
		})
	}
	producer := b.connect(b.source.addr, kgo.ProducerLinger(0))
	defer producer.Close()
	for sent := 0; sent < n; time.Sleep(time.Millisecond) {
		for due := min(int(time.Since(began).Seconds()*perSecond), n); sent < due; sent++ {
			value := binary.BigEndian.AppendUint64(make([]byte, 0, 100), uint64(time.Since(began)))[:100]
			producer.Produce(ctx, &kgo.Record{Topic: topic, Value: value}, func(_ *kgo.Record, err error) { b.check(err) })
		}
	}
	consuming.Wait()
	return target, source
}

func (b *bench) peakMB() float64 { return proc.Status(b.target.pid, "VmHWM") }

func (b *bench) memory() {
	b.mirror("link", 6)
	b.catchUp("link", 6, *megabytes)
	small := b.peakMB()
	b.catchUp("link", 6, 8**megabytes)
	name := fmt.Sprintf("The target's peak memory, %d MB behind", 8**megabytes)
	b.printRow(name, "MB", b.peakMB(), fmt.Sprintf("%d MB behind", *megabytes), small)
}

const mirrorMakerSettings = `clusters=java,target
java.bootstrap.servers=%s
target.bootstrap.servers=%s
target.producer.batch.size=65536
java->target.enabled=true
topics=mm2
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

func (b *bench) cpuSeconds(pids ...int) (sum float64) {
	for _, pid := range pids {
		seconds, err := proc.CPU(pid)
		b.check(err)
		sum += seconds
	}
	return sum
}

// cpu lets both sides follow a producer. The first round warms them up, and does not count.
func (b *bench) cpu() {
	const partitions = 6
	b.mirror("link", partitions)
	b.create("mm2", partitions)
	file := filepath.Join(b.dir, "mm2.properties")
	b.check(os.WriteFile(file, fmt.Appendf(nil, mirrorMakerSettings, b.source.addr, b.target.addr), 0o600))
	java := b.launch("java", "java", "-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-cp", *classPath, "org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "target")
	perGB := func(topic, copied string, pids ...int) float64 {
		before := b.cpuSeconds(pids...)
		b.fill(topic, partitions, *megabytes)
		want := b.total(b.source, topic)
		b.until(func() bool { return b.total(b.target, copied) >= want })
		return (b.cpuSeconds(pids...) - before) * 1000 / float64(*megabytes)
	}
	var link, mirrorMaker []float64
	for range 1 + *rounds {
		mirrorMaker = append(mirrorMaker, perGB("mm2", "java.mm2", b.target.pid, java))
		link = append(link, perGB("link", "link", b.target.pid))
	}
	b.printRow("CPU for each GB in the target", "s", stats.Median(link[1:]),
		"the target and Java's MirrorMaker 2", stats.Median(mirrorMaker[1:]))
}

func (b *bench) manyPartitions() {
	b.mirror("link", *many)
	empty := b.peakMB()
	took := b.catchUp("link", *many, *megabytes)
	name := fmt.Sprint(*many, " partitions: ")
	b.printf("| %srate of catching up | %.3g MB/s | | |\n", name, float64(*megabytes)/took.Seconds())
	b.printRow(name+"the target's peak memory", "MB", b.peakMB(), "before the first record", empty)
	const idle = 5 * time.Second
	before := b.cpuSeconds(b.target.pid)
	time.Sleep(idle)
	b.printf("| %sCPU of the idle target | %.1f %% | | |\n", name, (b.cpuSeconds(b.target.pid)-before)/idle.Seconds()*100)
	target, source := b.delays("link")
	b.printRow(name+"p99 in one of them", "ms", target, "the source's consumer", source)
}
