//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

const (
	foreignTopic = "foreign"
	// foreignSchema makes any bytes a valid value, so that the broker's schema check reads every batch.
	foreignSchema = `{"type":"record","name":"Blob","fields":[{"name":"data","type":"bytes"}]}`
	// maxBatchBytes is the default of message.max.bytes.
	maxBatchBytes = 1048588
	// plainBatches is how many of the first batches fit into that limit without compression.
	plainBatches = 4
)

var (
	foreignWriters = []string{"java", "confluent", "sarama", "kafka-python", "kafkajs"}
	foreignCodecs  = []batch.Codec{batch.None, batch.Gzip, batch.Snappy, batch.LZ4, batch.Zstd}
)

// TestEveryReaderOfEveryWriter lets five libraries write the same batches in each codec. The libraries frame their compressed
// data differently from each other and from Gregor's own producer, and every part of Gregor that opens a batch must read them all.
func TestEveryReaderOfEveryWriter(t *testing.T) {
	t.Parallel()
	f := startForeign(t)
	f.write(t)
	f.wantIntendedBatches(t)

	for _, reader := range []struct {
		name string
		read func(*testing.T)
	}{
		{"consume", f.readByCommand}, {"console consumer", f.readByKafkaTool}, {"gateway", f.readByGateway}, {"console", f.readByConsole},
		{"sink", f.readBySink}, {"streams", f.readByStreams}, {"mirrormaker", f.readByMirrorMaker}, {"link", f.readByLink},
		{"search by time", f.searchByTime}, {"dead letters", f.rejectToDeadLetters},
		{"compaction", f.compact}, // It comes last, because it removes records.
	} {
		t.Run(reader.name, reader.read)
	}
}

// foreign is a node whose topic has one partition for each pair of a writer and a codec.
type foreign struct {
	node                      *fixture.Server
	admin                     *kadm.Client
	gateway, connect, console string
	batches                   [][]*kgo.Record
}

func startForeign(t *testing.T) *foreign {
	f := &foreign{
		gateway: "http://" + fixture.FreeAddr(t), connect: "http://" + fixture.FreeAddr(t), console: "http://" + fixture.FreeAddr(t),
		batches: drawBatches(seeds.Random(t)),
	}
	registry := "http://" + fixture.FreeAddr(t)
	f.node = fixture.StartGregor(t, fmt.Sprint("message.max.bytes=", maxBatchBytes), "gregor.durable=false", "log.cleaner.backoff.ms=100",
		"registry.enable=true", "registry.listeners="+registry, "gateway.enable=true", "gateway.listeners="+f.gateway,
		"connect.enable=true", "connect.listeners="+f.connect, "gregor.console.enable=true", "gregor.console.listeners="+f.console,
		"gregor.console.search.bytes.per.second=0") // The exports would otherwise wait for half a minute.
	fixture.SetBootstrap(t, f.node.Addr)
	f.admin = kadm.NewClient(fixture.Connect(t, f.node.Addr))

	request(t, "POST", registry+"/subjects/"+foreignTopic+"-value/versions", fmt.Sprintf(`{"schema":%q}`, foreignSchema)).Close()
	f.createTopic(t, foreignTopic, map[string]*string{"gregor.value.schema.check": new("payload")})
	return f
}

func foreignPartitions() int32 { return int32(len(foreignWriters) * len(foreignCodecs)) }

func (f *foreign) createTopic(t *testing.T, name string, settings map[string]*string) {
	t.Helper()
	_, err := f.admin.CreateTopic(t.Context(), foreignPartitions(), 1, settings, name)
	assert.NoError(t, err)
}

// drawBatches returns the records of one partition, in the batches in which they are sent. Every other record has the same
// key, so compaction rewrites each batch of several records.
func drawBatches(r *rand.Rand) (batches [][]*kgo.Record) {
	logLine := func() []byte {
		return fmt.Appendf(nil, `{"user":%d,"service":"checkout","path":"/shop/items/%d","agent":"Mozilla/5.0 (X11; Linux x86_64)"}`,
			r.IntN(9999), r.IntN(500))
	}
	noise := func() []byte {
		data := make([]byte, maxBatchBytes/10-500)
		for i := range data {
			data[i] = byte(r.Uint32())
		}
		return data
	}
	repeated := func(size int) func() []byte {
		return func() []byte { return bytes.Repeat([]byte("spam"), size/4) }
	}

	start, offset := time.Now().Add(-time.Hour).Truncate(time.Millisecond), int64(0)
	for _, shape := range []struct {
		count int
		data  func() []byte
	}{
		{1, logLine},
		{700 + r.IntN(600), logLine},
		{10, noise}, // It does not compress, and nearly reaches the size limit.
		{3, repeated(100_000 + r.IntN(50_000))},
		{8, repeated(530_000 + r.IntN(20_000))}, // The broker reads more than 4 MiB as a stream.
	} {
		var records []*kgo.Record
		for range shape.count {
			key := "shared"
			if offset%2 == 0 {
				key = fmt.Sprint("own-", offset)
			}
			data := shape.data()
			value := append(binary.AppendVarint([]byte{0, 0, 0, 0, 1}, int64(len(data))), data...) // The registry's first id is 1.
			records = append(records, &kgo.Record{
				Offset: offset, Key: []byte(key), Value: value, Timestamp: start.Add(time.Duration(offset) * time.Millisecond),
			})
			offset++
		}
		batches = append(batches, records)
	}
	return batches
}

// write also tests the broker's validation and its schema check, since a writer fails if a batch is refused.
func (f *foreign) write(t *testing.T) {
	var paragraphs []string
	for _, records := range f.batches {
		var lines []string
		for _, r := range records {
			lines = append(lines, fmt.Sprintf("%s %d %s", r.Key, r.Timestamp.UnixMilli(), base64.StdEncoding.EncodeToString(r.Value)))
		}
		paragraphs = append(paragraphs, strings.Join(lines, "\n"))
	}
	folder := fixture.NewFolder(t)
	folder.Write("batches", strings.Join(paragraphs, "\n\n"))

	clients := fixture.Clients()
	for i, name := range foreignWriters {
		writer := clients[slices.IndexFunc(clients, func(c fixture.Client) bool { return c.Name == name })]
		writer.Run(t, "batches", "topic="+foreignTopic, "file="+folder.File("batches"),
			fmt.Sprint("partition=", i*len(foreignCodecs)), fmt.Sprint("plain=", plainBatches))
	}
}

func codecOf(partition int32) batch.Codec { return foreignCodecs[int(partition)%len(foreignCodecs)] }

func pairOf(partition int32) string {
	return fmt.Sprint(foreignWriters[int(partition)/len(foreignCodecs)], " with ", codecOf(partition))
}

func (f *foreign) batchesOf(partition int32) [][]*kgo.Record {
	if codecOf(partition) == batch.None {
		return f.batches[:plainBatches]
	}
	return f.batches
}

func (f *foreign) recordsOf(partition int32) []*kgo.Record {
	return slices.Concat(f.batchesOf(partition)...)
}

func (f *foreign) total() (n int) {
	for partition := range foreignPartitions() {
		n += len(f.recordsOf(partition))
	}
	return n
}

// wantIntendedBatches fails if a library has divided the batches or left them uncompressed. The readers would then pass
// without having seen what this test is for.
func (f *foreign) wantIntendedBatches(t *testing.T) {
	client := fixture.Connect(t, f.node.Addr)
	id := assert.Must(f.admin.ListTopics(t.Context(), foreignTopic))[foreignTopic].ID
	for partition := range foreignPartitions() {
		req := kmsg.NewPtrFetchRequest()
		from := kmsg.NewFetchRequestTopicPartition()
		from.Partition, from.PartitionMaxBytes = partition, 4*maxBatchBytes
		req.Topics = []kmsg.FetchRequestTopic{{Topic: foreignTopic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{from}}}
		stored := assert.Must(req.RequestWith(t.Context(), client.SeedBrokers()[0])).Topics[0].Partitions[0].RecordBatches

		var last batch.View
		for i, records := range f.batchesOf(partition) {
			var err error
			last, stored, err = batch.Next(stored)
			assert.NoError(t, err)
			assert.Equal(t, fmt.Sprintf("%s: records of batch %d", pairOf(partition), i), int(last.Count()), len(records))
		}
		assert.Equal(t, pairOf(partition)+": codec of the last batch", last.Attributes().Codec(), codecOf(partition))
		if ratio := len(assert.Must(last.Body(nil, 0))) / len(last); codecOf(partition) == batch.Zstd && ratio < 1000 {
			t.Errorf("%s: the last batch is compressed %d times, want at least 1000", pairOf(partition), ratio)
		}
	}
}

// recordLines has one line for each record that a reader has returned, by partition.
type recordLines map[int32][]string

func lineOf(r *kgo.Record) string {
	return fmt.Sprintf("%s at %d: %d bytes with CRC %x", r.Key, r.Timestamp.UnixMilli(), len(r.Value), crc32.ChecksumIEEE(r.Value))
}

func linesOf(records []*kgo.Record) recordLines {
	got := recordLines{}
	for _, r := range records {
		got.add(r)
	}
	return got
}

func (got recordLines) add(r *kgo.Record) { got[r.Partition] = append(got[r.Partition], lineOf(r)) }

// want compares each partition with the lines of its expected records.
func (got recordLines) want(t *testing.T, expected func(partition int32) []*kgo.Record, line func(*kgo.Record) string) {
	t.Helper()
	for partition := range foreignPartitions() {
		var want []string
		for _, r := range expected(partition) {
			want = append(want, line(r))
		}
		if !slices.Equal(got[partition], want) {
			t.Errorf("%s: got and want differ in %s", pairOf(partition),
				fixture.FirstDifference(strings.Join(got[partition], "\n"), strings.Join(want, "\n")))
		}
	}
}
