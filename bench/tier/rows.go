// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
)

// cpuBesideKafka measures each broker's second topic. The first lets the JVM compile.
func cpuBesideKafka(t *trial) {
	var upload, read [2]float64
	servers := []*server{t.startGregor(t.gregor, tiering, t.directoryStore()), t.startKafka()}
	for _, topic := range []string{"first", "second"} {
		for i, s := range servers {
			s.fill(topic)
			upload[i] = s.cpu(func() { s.upload(topic) }) / t.gigabytes()
			s.deleteLocally(topic)
			read[i] = s.cpu(func() { s.consume(topic, t.records(), 0) }) / t.gigabytes()
		}
	}
	const format = "%.2f s against Kafka's %.2f s: %.2f"
	t.print("Broker CPU for each GB of cold reads", "at most 0.5", format, read[0], read[1], read[0]/read[1])
	t.print("Broker CPU for each GB of uploads", "at most 2", format, upload[0], upload[1], upload[0]/upload[1])
}

func coldConsumers(t *trial) {
	store := t.startSlowStore()
	s := t.startGregor(t.gregor, tiering, store.settings())
	s.fillCold("t")
	rate := t.gigabytes() * 1000 / s.consume("t", t.records(), 0).Seconds()
	ofOne := store.takeDownloads()
	errs := make([]error, 8)
	var downloading sync.WaitGroup
	began := time.Now()
	for i := range errs {
		downloading.Go(func() {
			for k := i; k < len(ofOne) && errs[i] == nil; k += len(errs) {
				errs[i] = store.repeat(ofOne[k])
			}
		})
	}
	downloading.Wait()
	t.must(errors.Join(errs...))
	parallel := t.gigabytes() * 1000 / time.Since(began).Seconds()
	t.print("One cold consumer, 30 ms for each request", "at least 0.5",
		"%.0f MB/s against %.0f MB/s of eight downloads: %.2f", rate, parallel, rate/parallel)

	s.restart()
	store.takeDownloads()
	s.consume("t", t.records(), make([]int64, 10)...)
	ofTen := len(store.takeDownloads())
	t.print("Requests for ten consumers of one range", "at most 2",
		"%d against %d for one: %.2f", ofTen, len(ofOne), float64(ofTen)/float64(len(ofOne)))
}

// latencies limits uploads and downloads to 50 MB/s, so that they last and leave the clients a processor.
func latencies(t *trial) {
	const rate = "=50000000"
	s := t.startGregor(t.gregor, tiering, t.directoryStore(),
		[]string{"remote.log.manager.copy.max.bytes.per.second" + rate, "remote.log.manager.fetch.max.bytes.per.second" + rate})
	s.fill("cold")
	s.create("hot")
	lasts := time.Duration(t.gigabytes() * 16 * float64(time.Second))
	producer := s.client(kgo.ProducerLinger(0))
	produce := func() { s.produce(producer, "hot", 1, 1, 1000) }
	report := func(what string, without, with time.Duration) {
		t.print(what, "at most 2", "%v against %v without: %.2f", with, without, float64(with)/float64(without))
	}
	without := p99(lasts, produce)
	s.set("cold", "remote.storage.enable", "true")
	report("p99 of produce during uploads", without, p99(lasts, produce))

	s.upload("cold")
	s.deleteLocally("cold")
	consumer := s.client(kgo.ConsumeTopics("hot"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	produced, err := s.admin.ListEndOffsets(t.ctx, "hot")
	t.must(err)
	next := produced["hot"][0].Offset
	roundTrip := func() {
		produce()
		for arrived := false; !arrived; {
			fetches := consumer.PollFetches(t.ctx)
			t.must(fetches.Err())
			fetches.EachRecord(func(r *kgo.Record) { arrived = arrived || (r.Topic == "hot" && r.Offset == next) })
		}
		next++
	}
	roundTrip()
	without = p99(lasts, roundTrip)
	consumer.AddConsumeTopics("cold")
	report("p99 from producer to consumer, whose fetches also have a cold partition", without, p99(lasts, roundTrip))
}

// p99 repeats an action for some time, with a pause of 2 ms.
func p99(lasts time.Duration, action func()) time.Duration {
	var times []time.Duration
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
		began := time.Now()
		action()
		times = append(times, time.Since(began))
	}
	slices.Sort(times)
	return times[len(times)*99/100].Round(10 * time.Microsecond)
}

func hundredReaders(t *trial) {
	s := t.startGregor(t.gregor, tiering, t.directoryStore())
	s.fillCold("t")
	s.restart()
	before, share := s.memory(), t.records()/100
	peak := before
	ctx, cancel := context.WithCancel(t.ctx)
	defer cancel()
	var watching sync.WaitGroup
	watching.Go(func() {
		for wait.Sleep(ctx, 10*time.Millisecond) == nil {
			peak = max(peak, s.memory())
		}
	})
	firsts := make([]int64, 100)
	for i := range firsts {
		firsts[i] = int64(i) * share
	}
	s.consume("t", share, firsts...)
	cancel()
	watching.Wait()
	t.print("More memory for 100 cold readers at different offsets", "under 100 MB", "%.0f MB", peak-before)
}

func manyPartitions(t *trial) {
	s := t.startGregor(t.gregor, tiering, t.directoryStore(), []string{"remote.log.manager.task.interval.ms=3000"})
	s.create("t", "internal.segment.bytes=200")
	for n := 1; n < t.many; { // One request may add only so many.
		n = min(n+2500, t.many)
		grown, err := s.admin.UpdatePartitions(t.ctx, n, "t")
		t.must(err)
		t.must(grown.Error())
	}
	cl := s.client()
	for range 2 {
		s.produce(cl, "t", t.many, 1, 100)
	}
	before, began := s.memory(), time.Now()
	cpu := s.cpu(func() {
		s.set("t", "remote.storage.enable", "true")
		for !s.reached("t", latestRemote, 0) {
			t.must(wait.Sleep(t.ctx, time.Second))
		}
	})
	t.print(fmt.Sprintf("%d partitions upload a segment each", t.many), "",
		"%.0f s, %.1f s of CPU; memory from %.0f to %.0f MB", time.Since(began).Seconds(), cpu, before, s.memory())
}

func manyObjects(t *trial) {
	s := t.startGregor(t.gregor, tiering, t.directoryStore())
	s.create("t", "internal.segment.bytes=600", "remote.storage.enable=true", "local.retention.bytes=1")
	began := time.Now()
	s.produce(s.client(kgo.ProducerBatchMaxBytes(512)), "t", 1, int64(t.many+1), 300) // Each record fills a batch and a segment.
	t.await(func() bool { return s.reached("t", earliestLocal, int64(t.many)) })
	written := time.Since(began)
	s.restart()
	first, all := s.consume("t", 1, int64(t.many/2)), s.consume("t", int64(t.many), 0)
	t.print(fmt.Sprintf("A partition with %d objects", t.many), "",
		"written and uploaded in %.0f s; after a start, a record in %d ms and all in %.1f s; %.0f MB of memory",
		written.Seconds(), first.Milliseconds(), all.Seconds(), s.memory())
}

// plainTopics compares a broker that has a store with one that has none, or with an earlier binary.
func plainTopics(t *trial) {
	servers := []*server{t.startGregor(t.gregor, tiering[:1], t.directoryStore()), t.startGregor(cmp.Or(t.before, t.gregor))}
	var used [2]float64
	for round := range 3 {
		for i, s := range servers {
			topic := fmt.Sprint("t", round)
			s.create(topic)
			used[i] += s.cpu(func() {
				cl := s.client(kgo.ProducerBatchMaxBytes(2*recordBytes), kgo.MaxBufferedRecords(2000))
				s.produce(cl, topic, 1, t.records(), recordBytes)
				s.consume(topic, t.records(), 0)
			})
		}
	}
	t.print("Broker CPU for a topic that is not tiered", "1", "%.2f s against %.2f s: %.2f", used[0], used[1], used[0]/used[1])
}
