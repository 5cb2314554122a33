//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
	"gregor/streams"
)

// These are the readers of TestEveryReaderOfEveryWriter. Where a reader writes to a topic, franz-go's own decoders read the result.

// request returns the body of a response with status 2xx. It repeats the request while a service starts.
func request(t *testing.T, method, url, body string) (response io.ReadCloser) {
	t.Helper()
	client := http.Client{Timeout: 2 * await.Limit}
	await.Until(t, method+" "+url, func() (bool, string) {
		req := assert.Must(http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body)))
		req.Header.Set("Content-Type", "application/json")
		resp, err := client.Do(req) //nolint:bodyclose // The caller closes it.
		if err != nil {
			return false, err.Error()
		}
		response = resp.Body
		if resp.StatusCode/100 == 2 {
			return true, ""
		}

		defer response.Close()
		problem, _ := io.ReadAll(response)
		return false, fmt.Sprint(resp.Status, " ", string(problem))
	})
	return response
}

// addJSONLines reads the lines of gregor consume --jsonl, which the console exports too.
func (got recordLines) addJSONLines(t *testing.T, lines io.Reader) {
	t.Helper()
	for decoder := json.NewDecoder(lines); decoder.More(); {
		var line struct {
			Partition   int32
			Timestamp   int64
			Key         string
			ValueBase64 []byte
		}
		assert.NoError(t, decoder.Decode(&line))
		got.add(&kgo.Record{
			Partition: line.Partition, Timestamp: time.UnixMilli(line.Timestamp), Key: []byte(line.Key), Value: line.ValueBase64,
		})
	}
}

func (f *foreign) readByCommand(t *testing.T) {
	got := recordLines{}
	got.addJSONLines(t, strings.NewReader(runGregor(t, f.node.Addr, "consume", foreignTopic, "--jsonl").Good(t).Out))
	got.want(t, f.recordsOf, lineOf)
}

// readByKafkaTool compares only the keys, because the tool prints values as they are, with their line breaks.
func (f *foreign) readByKafkaTool(t *testing.T) {
	out := fixture.Tool(t, "", fixture.Cache("gregor"), "kafka-console-consumer", "--bootstrap-server", f.node.Addr,
		"--topic", foreignTopic, "--from-beginning", "--max-messages", fmt.Sprint(f.total()), "--formatter-property", "print.value=false",
		"--formatter-property", "print.partition=true", "--formatter-property", "print.key=true").Good(t).Out

	got := recordLines{}
	for line := range strings.Lines(out) {
		var partition int32
		var key string
		assert.Must(fmt.Sscanf(line, "Partition:%d %s", &partition, &key))
		got[partition] = append(got[partition], key)
	}
	got.want(t, f.recordsOf, func(r *kgo.Record) string { return string(r.Key) })
}

func (f *foreign) readByGateway(t *testing.T) {
	body := request(t, "GET", f.gateway+"/v3/clusters/-/topics/"+foreignTopic+"/records?from=earliest&format=binary", "")
	defer body.Close()

	got, events := recordLines{}, bufio.NewReader(body)
	for left := f.total(); left > 0; {
		line, err := events.ReadBytes('\n')
		assert.NoError(t, err)
		data, isData := bytes.CutPrefix(line, []byte("data: "))
		if !isData {
			continue
		}

		var event struct {
			Partition  int32
			Timestamp  int64
			Key, Value []byte
		}
		if err := json.Unmarshal(data, &event); err != nil || event.Key == nil {
			t.Fatalf("the event is %.300s (%v), want a record", data, err)
		}
		got.add(&kgo.Record{Partition: event.Partition, Timestamp: time.UnixMilli(event.Timestamp), Key: event.Key, Value: event.Value})
		left--
	}
	got.want(t, f.recordsOf, lineOf)
}

func (f *foreign) readByConsole(t *testing.T) {
	got := recordLines{}
	for partition := range foreignPartitions() {
		query := fmt.Sprintf(`{"topic":%q,"partition":%d,"oldest":true,"format":"jsonl"}`, foreignTopic, partition)
		body := request(t, "POST", f.console+"/console/api/records/export", query)
		got.addJSONLines(t, body)
		assert.NoError(t, body.Close())
	}
	got.want(t, f.recordsOf, lineOf)
}

// startConnector runs a connector that passes on the records' bytes, until the test ends.
func (f *foreign) startConnector(t *testing.T, name string, config map[string]string) (status func() string) {
	config["key.converter"], config["value.converter"], config["topics"] = "ByteArrayConverter", "ByteArrayConverter", foreignTopic
	url := f.connect + "/connectors/" + name
	request(t, "PUT", url+"/config", string(assert.Must(json.Marshal(config)))).Close()

	return func() string {
		body := request(t, "GET", url+"/status", "")
		defer body.Close()
		status := string(assert.Must(io.ReadAll(body)))
		if strings.Contains(status, "FAILED") {
			t.Fatalf("the connector has failed: %s", status)
		}
		return status
	}
}

func (f *foreign) readBySink(t *testing.T) {
	const separator = "|"
	dir := t.TempDir()
	status := f.startConnector(t, "files", map[string]string{
		"connector.class": "directory-sink", "topics.dir": dir, "format.class": "ByteArrayFormat",
		"format.bytearray.separator": separator, "flush.size": "100000", "rotate.schedule.interval.ms": "1000", "timezone": "UTC",
	})
	defer func() { request(t, "DELETE", f.connect+"/connectors/files", "").Close() }()

	for partition := range foreignPartitions() {
		var want []byte
		for _, r := range f.recordsOf(partition) {
			want = append(append(want, r.Value...), separator...)
		}

		await.Until(t, "the files of "+pairOf(partition), func() (bool, string) {
			var got []byte
			files := filepath.Join(dir, foreignTopic, fmt.Sprint("partition=", partition), "*.bin")
			for _, path := range assert.Must(filepath.Glob(files)) {
				got = append(got, assert.Must(os.ReadFile(path))...)
			}
			return bytes.Equal(got, want), fmt.Sprintf("%d bytes, want %d; %s", len(got), len(want), status())
		})
	}
}

// awaitRecords returns the records of a topic once its partitions have count offsets in all.
func awaitRecords(t *testing.T, addr, topic string, count int, state func() string) []*kgo.Record {
	t.Helper()
	admin := kadm.NewClient(fixture.Connect(t, addr))
	await.Until(t, "the records of "+topic, func() (bool, string) {
		sum := 0
		ends, err := admin.ListEndOffsets(t.Context(), topic)
		ends.Each(func(end kadm.ListedOffset) { sum += int(max(end.Offset, 0)) })
		return sum >= count, fmt.Sprintf("%d of %d (%v) %s", sum, count, err, state())
	})

	fixture.SetBootstrap(t, addr)
	records, err := fixture.Committed(t, topic)
	assert.NoError(t, err)
	return records
}

func (f *foreign) readByStreams(t *testing.T) {
	ctx, stop := context.WithTimeout(t.Context(), await.Limit)
	defer stop()

	got, left := recordLines{}, f.total()
	topology := streams.New("reader")
	streams.Process(streams.From[[]byte, []byte](topology, foreignTopic), "collect",
		func(c *streams.Context[string, string]) func(streams.Record[[]byte, []byte]) error {
			return func(r streams.Record[[]byte, []byte]) error {
				got.add(&kgo.Record{Partition: c.Origin().Partition, Timestamp: r.Time, Key: r.Key, Value: r.Value})
				left--
				if left == 0 {
					stop()
				}
				return nil
			}
		})
	assert.NoError(t, streams.Run(ctx, topology, streams.Config{Brokers: []string{f.node.Addr}, Dir: t.TempDir(), Workers: 1}))
	got.want(t, f.recordsOf, lineOf)
}

func (f *foreign) readByMirrorMaker(t *testing.T) {
	status := f.startConnector(t, "mirror", map[string]string{
		"connector.class": "mirror-source", "source.cluster.alias": "a", "source.cluster.bootstrap.servers": f.node.Addr,
		"replication.factor": "1", "offset-syncs.topic.replication.factor": "1", "sync.topic.configs.enabled": "false",
		"config.properties.exclude": "gregor.*",
	})
	defer func() { request(t, "DELETE", f.connect+"/connectors/mirror", "").Close() }()
	linesOf(awaitRecords(t, f.node.Addr, "a."+foreignTopic, f.total(), status)).want(t, f.recordsOf, lineOf)
}

func (f *foreign) readByLink(t *testing.T) {
	sources := fixture.NewFolder(t)
	sources.Write("old.properties", "bootstrap.servers="+f.node.Addr)
	target := fixture.StartGregor(t, "gregor.link.sources.dir="+sources.Dir, "gregor.durable=false")
	runGregor(t, target.Addr, "link", "create", "old", "--topics", foreignTopic).Good(t)

	status := func() string { return runGregor(t, target.Addr, "link", "status", "old").Out }
	linesOf(awaitRecords(t, target.Addr, foreignTopic, f.total(), status)).want(t, f.recordsOf, lineOf)
}

// middles returns the middle record of each batch, which the broker finds only by opening the batch.
func middles(batches [][]*kgo.Record) (records []*kgo.Record) {
	for _, b := range batches {
		records = append(records, b[len(b)/2])
	}
	return records
}

func (f *foreign) searchByTime(t *testing.T) {
	for _, r := range middles(f.batches) {
		found := assert.Must(f.admin.ListOffsetsAfterMilli(t.Context(), r.Timestamp.UnixMilli(), foreignTopic))
		assert.NoError(t, found.Error())
		for partition := range foreignPartitions() {
			want := min(r.Offset, int64(len(f.recordsOf(partition))))
			assert.Equal(t, pairOf(partition)+": offset by time", found[foreignTopic][partition].Offset, want)
		}
	}
}

func (f *foreign) rejectToDeadLetters(t *testing.T) {
	const group, letters = "workers", "dlq.foreign"
	f.createTopic(t, letters, map[string]*string{"errors.deadletterqueue.group.enable": new("true")})
	runGregor(t, f.node.Addr, "config", "set", "group:"+group, "share.auto.offset.reset=earliest",
		"errors.deadletterqueue.topic.name="+letters, "errors.deadletterqueue.copy.record.enable=true").Good(t)

	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	worker := fixture.Connect(t, f.node.Addr, kgo.ShareGroup(group), kgo.ConsumeTopics(foreignTopic))
	toReject, rejected := middles(f.batches), 0
	for left := f.total(); left > 0; {
		fetches := worker.PollFetches(ctx)
		assert.NoError(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			left--
			if slices.ContainsFunc(toReject, func(middle *kgo.Record) bool { return middle.Offset == r.Offset }) {
				r.Ack(kgo.AckReject)
				rejected++
			} else {
				r.Ack(kgo.AckAccept)
			}
		}
	}
	assert.NoError(t, worker.FlushAcks(ctx))

	// A dead-letter record has the time of its failure, so only the key and the value are compared.
	copied := func(r *kgo.Record) string { return lineOf(&kgo.Record{Key: r.Key, Value: r.Value}) }
	got := recordLines{}
	for _, r := range awaitRecords(t, f.node.Addr, letters, rejected, func() string { return "" }) {
		got[r.Partition] = append(got[r.Partition], copied(r))
	}
	got.want(t, func(partition int32) []*kgo.Record { return middles(f.batchesOf(partition)) }, copied)
}

func (f *foreign) compact(t *testing.T) {
	runGregor(t, f.node.Addr, "config", "set", foreignTopic,
		"cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "segment.ms=1").Good(t)

	// The active segment is not compacted, so a later record begins another one.
	last := *f.batches[0][0]
	last.Topic, last.Key, last.Timestamp = foreignTopic, []byte("last"), time.Now()
	producer := fixture.Connect(t, f.node.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for partition := range foreignPartitions() {
		r := last
		r.Partition = partition
		assert.NoError(t, producer.ProduceSync(t.Context(), &r).FirstErr())
	}

	kept, total := map[int32][]*kgo.Record{}, 0
	for partition := range foreignPartitions() {
		records, latest := append(f.recordsOf(partition), &last), map[string]*kgo.Record{}
		for _, r := range records {
			latest[string(r.Key)] = r
		}
		kept[partition] = slices.DeleteFunc(records, func(r *kgo.Record) bool { return latest[string(r.Key)] != r })
		total += len(kept[partition])
	}

	var got []*kgo.Record
	fixture.SetBootstrap(t, f.node.Addr)
	await.Until(t, "the compaction of all partitions", func() (bool, string) {
		got = assert.Must(fixture.Committed(t, foreignTopic))
		return len(got) <= total, fmt.Sprintf("%d records, want %d", len(got), total)
	})
	linesOf(got).want(t, func(partition int32) []*kgo.Record { return kept[partition] }, lineOf)
}
