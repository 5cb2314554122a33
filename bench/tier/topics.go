// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordBytes  = 16 << 10
	recordsPerMB = 1 << 20 / recordBytes
)

// special asks ListOffsets for one of its special offsets.
type special func(*kadm.Client, context.Context, ...string) (kadm.ListedOffsets, error)

var (
	earliestLocal special = (*kadm.Client).ListLocalLogStartOffsets
	latestRemote  special = (*kadm.Client).ListLatestRemoteOffsets
)

func (t *trial) records() int64 { return int64(t.megabytes) * recordsPerMB }

func (t *trial) gigabytes() float64 { return float64(t.records()) * recordBytes / 1e9 }

func (s *server) create(topic string, settings ...string) {
	configs := map[string]*string{"segment.bytes": new("67108864")}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	_, err := s.admin.CreateTopic(s.ctx, 1, 1, configs, topic)
	s.must(err)
	s.await(func() bool { return s.reached(topic, (*kadm.Client).ListEndOffsets, 0) }) // Kafka answers before it serves the topic.
}

func (s *server) set(topic, name, value string) {
	altered, err := s.admin.AlterTopicConfigs(s.ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	s.must(err)
	s.must(altered[0].Err)
}

// produce writes n records of a size to each partition.
func (s *server) produce(cl *kgo.Client, topic string, partitions int, n int64, size int) {
	value := make([]byte, size)
	promise := kgo.AbortingFirstErrPromise(cl)
	for range n {
		for p := range int32(partitions) {
			cl.Produce(s.ctx, &kgo.Record{Topic: topic, Partition: p, Value: value}, promise.Promise())
		}
	}
	s.must(promise.Err())
}

// fill creates a topic that is not tiered yet. A second segment follows its records, so that all of them can be uploaded.
func (s *server) fill(topic string) {
	s.create(topic)
	cl := s.client(kgo.MaxBufferedRecords(2000))
	s.produce(cl, topic, 1, s.records(), recordBytes)
	s.set(topic, "segment.ms", "1")
	time.Sleep(300 * time.Millisecond)
	s.produce(cl, topic, 1, 1, 1)
}

// reached tells whether a special offset of all partitions is at least some offset.
func (s *server) reached(topic string, list special, offset int64) bool {
	listed, err := list(s.admin, s.ctx, topic)
	all := err == nil && len(listed[topic]) > 0
	listed.Each(func(o kadm.ListedOffset) { all = all && o.Err == nil && o.Offset >= offset })
	return all
}

func (s *server) upload(topic string) {
	s.set(topic, "remote.storage.enable", "true")
	s.await(func() bool { return s.reached(topic, latestRemote, s.records()-1) })
}

func (s *server) deleteLocally(topic string) {
	s.set(topic, "local.retention.bytes", "1")
	s.await(func() bool { return s.reached(topic, earliestLocal, s.records()) })
}

func (s *server) fillCold(topic string) {
	s.fill(topic)
	s.upload(topic)
	s.deleteLocally(topic)
}

// consume runs consumers side by side, each of which reads count records from its first offset on. It returns how long they take.
func (s *server) consume(topic string, count int64, firsts ...int64) time.Duration {
	errs := make([]error, len(firsts))
	var reading sync.WaitGroup
	began := time.Now()
	for i, first := range firsts {
		cl := s.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(first)}}))
		reading.Go(func() {
			defer cl.Close()
			for left := count; left > 0 && errs[i] == nil; {
				fetches := cl.PollFetches(s.ctx)
				left -= int64(fetches.NumRecords())
				errs[i] = fetches.Err()
			}
		})
	}
	reading.Wait()
	s.must(errors.Join(errs...))
	return time.Since(began)
}
