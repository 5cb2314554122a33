// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// jobBytes is the size of a job's message.
const jobBytes = 200

var oneAtATime = []kgo.Opt{kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict()}

type startWorkers = func(ctx context.Context, queue string, t *tally) (send func(job))

func shareWorkers(addr, order string, workers int, opts ...kgo.Opt) startWorkers {
	return func(ctx context.Context, queue string, t *tally) func(job) {
		producer, send := createJobTopic(ctx, addr, queue, 1)
		configureGroup(producer, queue, "share.auto.offset.reset", "earliest")
		configureGroup(producer, queue, "gregor.share.order", order)
		for range workers {
			go work(ctx, t, append([]kgo.Opt{kgo.SeedBrokers(addr), kgo.ConsumeTopics(queue), kgo.ShareGroup(queue)}, opts...)...)
		}
		return send
	}
}

// groupWorkers runs one member for each partition, because further members would be idle.
func groupWorkers(addr string, partitions int32) startWorkers {
	return func(ctx context.Context, queue string, t *tally) func(job) {
		_, send := createJobTopic(ctx, addr, queue, partitions)
		for range partitions {
			go work(ctx, t, kgo.SeedBrokers(addr), kgo.ConsumeTopics(queue), kgo.ConsumerGroup(queue), kgo.HeartbeatInterval(time.Second))
		}
		return send
	}
}

func createJobTopic(ctx context.Context, addr, name string, partitions int32) (producer *kgo.Client, send func(job)) {
	cl := must(kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(name), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16<<10)))
	context.AfterFunc(ctx, cl.Close)
	must(kadm.NewClient(cl).CreateTopic(ctx, partitions, 1, nil, name))

	return cl, func(j job) {
		value := fmt.Sprintf("%-*s", jobBytes, fmt.Sprint(j.number, int64(j.length)))
		cl.Produce(ctx, kgo.KeyStringRecord(strconv.Itoa(j.key), value), func(_ *kgo.Record, err error) { check(err) })
	}
}

// work relies on the next poll to accept or commit the records.
func work(ctx context.Context, t *tally, opts ...kgo.Opt) {
	cl := must(kgo.NewClient(opts...))
	defer cl.Close()
	for ctx.Err() == nil {
		for records := cl.PollFetches(ctx).RecordIter(); !records.Done() && ctx.Err() == nil; {
			var j job
			must(fmt.Sscan(string(records.Next().Value), &j.number, &j.length))
			t.begin(j.number)
			time.Sleep(j.length)
			t.end(j.number)
		}
	}
}

// jmsWorkers runs activemq/OrderedLoad.java.
func jmsWorkers(s *server) startWorkers {
	return func(ctx context.Context, queue string, t *tally) func(job) {
		cmd := exec.CommandContext(ctx, "java", "-Xmx1g", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
			"OrderedLoad", s.name, s.addr, queue, strconv.Itoa(jobWorkers), strconv.Itoa(jobBytes))
		cmd.Stderr = os.Stderr
		input, output := must(cmd.StdinPipe()), bufio.NewScanner(must(cmd.StdoutPipe()))
		check(cmd.Start())
		output.Scan() // The first line says that the workers are connected.

		go func() {
			steps := map[byte]func(int){'+': t.begin, '-': t.end}
			for output.Scan() && ctx.Err() == nil {
				steps[output.Text()[0]](must(strconv.Atoi(output.Text()[1:])))
			}
			err := cmd.Wait()
			if ctx.Err() == nil {
				check(err)
			}
		}()
		return func(j job) { must(fmt.Fprintln(input, j.number, j.key, j.length.Milliseconds())) }
	}
}
