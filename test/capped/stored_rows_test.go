// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// The rows of this file are about stored state.

// partitionNeed is that of an idle partition.
var partitionNeed = need{bytes: 12 << 10, idle: 5 * time.Microsecond}

// indexCache is the share of the indexes in 256 MiB.
const indexCache = 8 * mib

// writeFiles creates a topic with one record in each partition. It lets fill add to the files of each after end has stopped the node,
// as if the node had written that. That takes a small part of the time of as many requests.
func (r *trial) writeFiles(topic string, partitions int, settings []string, end func(), fill func(dir string)) {
	r.createTopic(topic, partitions, settings...)
	r.write(topic, 0, slices.Repeat([][]byte{batchOf(batch.None, now()-time.Hour.Milliseconds(), nil, []byte("x"))}, partitions)...)

	r.restart(r.stop, nil) // It empties the journal, and trims the files.
	r.restart(end, func() {
		for p := range partitions {
			fill(filepath.Join(r.data(), fmt.Sprintf("%s-%d", topic, p)))
		}
	})
}

// storedBatch returns a batch of one record as the log has it. Its timestamp grows with its offset.
func storedBatch(b *batch.Builder, began, offset int64) []byte {
	b.Reset()
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(0)
	b.Append(began+offset, nil, []byte("x"))
	return assert.Must(b.Bytes())
}

// activeSegments has partitions whose active segment has the indexes of 1 GiB in batches of 4 KiB. Its batches are tiny instead, and
// each has an entry.
func activeSegments() row {
	const entries = 1 << 30 / 4096
	return row{
		name: "active-segments", large: 20, need: need{bytes: 64 << 10, caches: indexCache},
		grow: func(r *trial, from, to int) {
			b, began := batch.NewBuilder(batch.None), now()-time.Hour.Milliseconds()/2
			r.writeFiles(fmt.Sprint("from", from), to-from, []string{"index.interval.bytes=1"}, r.kill, func(dir string) {
				f := assert.Must(os.OpenFile(filepath.Join(dir, fmt.Sprintf("%020d.log", 0)), os.O_WRONLY|os.O_APPEND, 0))
				defer f.Close()
				w := bufio.NewWriterSize(f, mib)
				for offset := int64(1); offset < entries; offset++ {
					_, _ = w.Write(storedBatch(b, began, offset)) // Flush reports the error.
				}
				assert.NoError(r.t, w.Flush())
			})
		},
		verify: func(r *trial, size int) { r.expectBoth(size, entries) },
	}
}

// expectBoth checks the topics that a row has made for N partitions, and for the other 9 N.
func (r *trial) expectBoth(partitions, recordsOfEach int) {
	r.expectRecords("from0", r.small, r.small*recordsOfEach)
	if more := partitions - r.small; more > 0 {
		r.expectRecords(fmt.Sprint("from", r.small), more, more*recordsOfEach)
	}
}

// segments has 100 partitions of 1,000 segments each. Its unit is such a partition.
func segments() row {
	const each, segmentBytes = 1000, 400
	return row{
		name: "segments", large: 100, need: need{bytes: each * segmentBytes, idle: 100 * time.Microsecond, caches: indexCache},
		grow: func(r *trial, from, to int) {
			b, began := batch.NewBuilder(batch.None), now()-time.Hour.Milliseconds()/2
			// A node seals each segment soon after its roll. After a kill it would take all these for unsealed, and sync each.
			stopWithoutCatalogue := func() {
				r.stop()
				assert.NoError(r.t, os.Remove(filepath.Join(r.data(), "gregor-catalogue")))
			}
			r.writeFiles(fmt.Sprint("from", from), to-from, nil, stopWithoutCatalogue, func(dir string) {
				for offset := int64(1); offset < each; offset++ {
					timeEntry := append(binary.BigEndian.AppendUint64(nil, uint64(began+offset)), 0, 0, 0, 0)
					files := map[string][]byte{"log": storedBatch(b, began, offset), "index": nil, "timeindex": timeEntry}
					for suffix, content := range files {
						assert.NoError(r.t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%020d.%s", offset, suffix)), content, 0o600))
					}
				}
			})
		},
		verify: func(r *trial, size int) { r.expectBoth(size, each) },
	}
}

// compaction has one partition with that many keys. A further key is written first and last, so it shows that the log was cleaned.
func compaction() row {
	const perBatch, segmentTime = 10_000, 10 * time.Minute
	began := now() - (12 * time.Hour).Milliseconds()
	return row{
		name: "compaction", large: 10_000_000,
		prepare: func(r *trial) { r.set("log.cleaner.backoff.ms=500") },
		grow: func(r *trial, from, to int) {
			if from == 0 {
				r.createTopic("keys", 1, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0",
					fmt.Sprint("segment.ms=", segmentTime.Milliseconds()))
			}
			timeAt := func(size int) int64 { return began + int64(size/r.small)*2*segmentTime.Milliseconds() }

			twice := batchOf(batch.None, timeAt(from), fmt.Append(nil, "twice", from), []byte("x"))
			r.write("keys", 0, twice)
			b := batch.NewBuilder(batch.None)
			for key := from; key < to; {
				b.Reset()
				for ; key < to && b.Count() < perBatch; key++ {
					b.Append(timeAt(from), binary.BigEndian.AppendUint32(nil, uint32(key)), []byte("x"))
				}
				r.write("keys", 0, assert.Must(b.Bytes()))
			}
			r.write("keys", 0, twice)

			end, err := r.conn.produce("keys", 0, batchOf(batch.None, timeAt(to), fmt.Append(nil, "roll", to), []byte("x")))
			r.must(err)
			r.until("compaction", func() error {
				checkpoint, _ := os.ReadFile(filepath.Join(r.data(), "cleaner-offset-checkpoint")) // It exists after the first pass.
				if cleaned := numberAfter(string(checkpoint), "keys 0 "); cleaned < end {
					return fmt.Errorf("cleaned up to %d, want %d", cleaned, end)
				}
				return nil
			})
		},
		verify: func(r *trial, size int) {
			others := 2
			if size > r.small {
				others = 4
			}
			r.expectRecords("keys", 1, size+others)
		},
	}
}

// partitions has one record in every hundredth partition.
func partitions() row {
	used := func(r *trial) int { return max(r.small/100, 1) }
	return row{
		name: "partitions", large: 50_000, limit: 1024 * mib, need: partitionNeed,
		grow: func(r *trial, from, to int) {
			r.eachTopic(from, to, func(topic string) {
				r.createTopic(topic, r.small)
				r.write(topic, 0, slices.Repeat([][]byte{batchOf(batch.None, now(), nil, []byte(topic))}, used(r))...)
			})
		},
		verify: func(r *trial, size int) {
			r.eachTopic(0, size, func(topic string) {
				r.awaitTopic(topic, r.small)
				r.expectRecords(topic, used(r), used(r))
			})
		},
	}
}

// producers has that many producer ids, each of which has written one batch. One request describes them all.
func producers() row {
	const partitions, inFlight = 100, 50
	return row{
		name: "producers", large: 1_000_000, limit: 512 * mib, need: need{bytes: 200, caches: indexCache},
		grow: func(r *trial, from, to int) {
			if from == 0 {
				r.createTopic("ids", partitions)
			}

			var sent []kmsg.Request
			for id := from; id < to; {
				var batches [][]byte
				for ; id < to && len(batches) < partitions; id++ {
					b := batch.NewBuilder(batch.None)
					b.SetProducer(int64(1<<30+id), 0, 0)
					b.Append(now(), nil, []byte("x"))
					batches = append(batches, assert.Must(b.Bytes()))
				}
				sent = append(sent, produceRequest("ids", 0, batches...))
				r.must(r.conn.send(frameOf(sent[len(sent)-1])))

				for ; len(sent) > inFlight || (id == to && len(sent) > 0); sent = sent[1:] {
					resp, err := r.conn.receive(sent[0])
					r.must(err)
					_, err = produced(resp.(*kmsg.ProduceResponse))
					r.must(err)
				}
			}
		},
		verify: func(r *trial, size int) {
			r.expectRecords("ids", partitions, size)

			topic := kmsg.DescribeProducersRequestTopic{Topic: "ids"}
			for p := range int32(partitions) {
				topic.Partitions = append(topic.Partitions, p)
			}
			req := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{topic}}
			resp, err := ask[*kmsg.DescribeProducersResponse](r.conn, req)
			r.must(err)
			described := 0
			for _, p := range resp.Topics[0].Partitions {
				r.must(kerr.ErrorForCode(p.ErrorCode))
				described += len(p.ActiveProducers)
			}
			assert.Equal(r.t, "the producers that are described", described, size)
		},
	}
}

// groups has one group of that many members on 1,000 partitions, and as many groups with 100 committed offsets each.
func groups() row {
	const partitions, committed = 1000, 100
	return row{
		name: "groups", large: 2000, need: need{bytes: 8<<10 + committed*200, idle: 2 * time.Microsecond},
		prepare: func(r *trial) {
			r.set("group.consumer.max.session.timeout.ms=3600000", "group.consumer.session.timeout.ms=3600000")
		},
		grow: func(r *trial, from, to int) {
			if from == 0 {
				r.createTopic("shared", partitions)
			}
			for i := from; i < to; i++ {
				r.until("joining", func() error { return join(r.conn, "large", fmt.Sprintf("member-%015d", i), "shared") })
				r.until("committing", func() error { return commit(r.conn, fmt.Sprint("group", i), "shared", committed, int64(i)) })
			}
		},
		verify: func(r *trial, size int) {
			r.until("describing the group", func() error {
				resp, err := ask[*kmsg.ConsumerGroupDescribeResponse](r.conn, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"large"}})
				r.must(err)
				if err := kerr.ErrorForCode(resp.Groups[0].ErrorCode); kerr.IsRetriable(err) {
					return err
				}
				assert.Equal(r.t, "the members", len(resp.Groups[0].Members), size)
				return nil
			})

			for i := range size {
				r.until("fetching offsets", func() error {
					resp, err := ask[*kmsg.OffsetFetchResponse](r.conn, &kmsg.OffsetFetchRequest{Version: 5, Group: fmt.Sprint("group", i)})
					r.must(err)
					if err := kerr.ErrorForCode(resp.ErrorCode); kerr.IsRetriable(err) {
						return err
					}
					complete := len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == committed
					if !complete || resp.Topics[0].Partitions[0].Offset != int64(i) {
						r.t.Fatalf("group %d has the offsets %v, want %d that are %d", i, resp.Topics, committed, i)
					}
					return nil
				})
			}
		},
	}
}

func join(c conn, group, member, topic string) error {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.RebalanceTimeoutMillis = 1, int32(time.Hour.Milliseconds())
	req.Group, req.MemberID = group, member
	req.SubscribedTopicNames, req.Topics = []string{topic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	resp, err := ask[*kmsg.ConsumerGroupHeartbeatResponse](c, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

func commit(c conn, group, topic string, partitions int, offset int64) error {
	t := kmsg.OffsetCommitRequestTopic{Topic: topic}
	for p := range int32(partitions) {
		t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: offset, LeaderEpoch: -1})
	}
	req := &kmsg.OffsetCommitRequest{Version: 7, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{t}}
	resp, err := ask[*kmsg.OffsetCommitResponse](c, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// The rows about copies have 1,000 partitions with one large record each.
const copiedPartitions, copiedBytes = 1000, 256 << 10

// copyNeed adds the state of a copy to that of a partition, and has the shares of the copies and of the tier's cache.
var copyNeed = need{bytes: 20 << 10, idle: 50 * time.Microsecond, caches: 26 * mib}

func fillForCopies(c conn, topic string, partitions int, millis int64) error {
	record := batchOf(batch.None, millis, nil, []byte(strings.Repeat("x", copiedBytes)))
	for p := 0; p < partitions; p += 10 {
		if _, err := c.produce(topic, p, slices.Repeat([][]byte{record}, min(10, partitions-p))...); err != nil {
			return err
		}
	}
	return nil
}

func (r *trial) expectCopies(size int) {
	r.eachTopic(0, size, func(topic string) { r.expectRecords(topic, r.small, r.small) })
}

func (r *trial) useStore() {
	store := filepath.Join(r.folder, "store")
	assert.NoError(r.t, os.Mkdir(store, 0o700))
	r.set("gregor.tier.url=" + store)
}

// tiering reads all records from the store.
func tiering() row {
	return row{
		name: "tiering", large: copiedPartitions, need: copyNeed,
		prepare: func(r *trial) {
			r.useStore()
			r.set("remote.log.storage.system.enable=true", "remote.log.manager.task.interval.ms=2000", "log.retention.check.interval.ms=5000")
		},
		grow: func(r *trial, from, to int) {
			r.eachTopic(from, to, func(topic string) {
				r.createTopic(topic, r.small, "remote.storage.enable=true", "local.retention.ms=1000")
				r.must(fillForCopies(r.conn, topic, r.small, now()))
			})
			r.eachTopic(from, to, func(topic string) {
				r.until("tiering "+topic, func() error { return reached(r.conn, topic, r.small, earliestLocal) })
			})
		},
		verify: (*trial).expectCopies,
	}
}

// reached returns an error unless some offset of every partition is behind its one record.
func reached(c conn, topic string, partitions int, timestamp int64) error {
	offsets, err := c.offsets(topic, partitions, timestamp)
	if err == nil && slices.Min(offsets) < 1 {
		return fmt.Errorf("%s-%d is at offset 0, want 1", topic, slices.Index(offsets, 0))
	}
	return err
}

// backup takes a point at each size, and restores a topic from it.
func backup() row {
	return row{
		name: "backup", large: copiedPartitions, need: copyNeed,
		prepare: func(r *trial) {
			r.useStore()
			r.set("gregor.backup.enable=true", "gregor.backup.interval.ms=0")
		},
		grow: func(r *trial, from, to int) {
			var last string
			r.eachTopic(from, to, func(topic string) {
				r.createTopic(topic, r.small)
				r.must(fillForCopies(r.conn, topic, r.small, now()))
				last = topic
			})

			r.must(r.command("backup", "now"))
			r.must(r.command("restore", "--topic", last, "--as", last+"-restored"))
			r.expectRecords(last+"-restored", r.small, r.small)
		},
		verify: (*trial).expectCopies,
	}
}

// link copies from a second node, which has plenty of memory.
func link() row {
	var source conn
	return row{
		name: "link", large: copiedPartitions, need: copyNeed,
		prepare: func(r *trial) {
			other := newNode(r.t, 2, 2048*mib)
			other.start()
			source = assert.Must(dial(other.broker))
			r.t.Cleanup(func() { source.Close() })

			sources := filepath.Join(r.folder, "links")
			assert.NoError(r.t, os.Mkdir(sources, 0o700))
			assert.NoError(r.t, os.WriteFile(filepath.Join(sources, "old.properties"), []byte("bootstrap.servers="+other.broker), 0o600))
			r.set("gregor.link.sources.dir=" + sources)
		},
		grow: func(r *trial, from, to int) {
			r.eachTopic(from, to, func(topic string) {
				r.must(createTopic(source, topic, r.small))
				r.until("serving "+topic+" in the source", func() error {
					_, err := source.offsets(topic, r.small, latest)
					return err
				})
				r.must(fillForCopies(source, topic, r.small, now()))
			})
			if from == 0 {
				r.must(r.command("link", "create", "old", "--topics", "t[0-9]+"))
			}
			r.eachTopic(from, to, func(topic string) {
				r.until("copying "+topic, func() error { return reached(r.conn, topic, r.small, latest) })
			})
		},
		verify: (*trial).expectCopies,
	}
}
