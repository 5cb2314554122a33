// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
)

// setQuotas replaces the quotas of a node.
func setQuotas(t *testing.T, n *Node, records ...meta.Record) {
	t.Helper()
	version, err := n.control.controller.Submit(t.Context(), "test", func(img *meta.Image) ([]meta.Record, error) {
		var removals []meta.Record
		for entity, values := range img.Quotas() {
			for key := range values {
				removals = append(removals, meta.QuotaRecord{QuotaEntity: entity, Key: key})
			}
		}
		return append(removals, records...), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.quorum.raft.Await(t.Context(), version); err != nil {
		t.Fatal(err)
	}
}

func quotaOf(client, key string, value float64) meta.Record {
	return meta.QuotaRecord{QuotaEntity: meta.QuotaEntity{Parts: meta.QuotaClient, Client: client}, Key: key, Value: &value}
}

// TestProduceQuota: a producer gets no more than its quota, and another one is served while it waits. A
// busy machine only makes the producer slower. What it must get is tested with a clock in the package quota.
func TestProduceQuota(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	n := start(t, vfs.NewMem(), "/data", "quota.window.num=2")
	defer stop(t, n)
	opts := []kgo.Opt{kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0)}
	busy := client(t, n, append(opts, kgo.ClientID("busy"))...)
	free := client(t, n, append(opts, kgo.ClientID("free"))...)
	if _, err := kadm.NewClient(free).CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	const rate, size, requests = 1e6, 50_000, 40
	produce := func(c *kgo.Client) error {
		return c.ProduceSync(ctx, &kgo.Record{Value: make([]byte, size)}).FirstErr()
	}
	setQuotas(t, n, quotaOf("busy", "producer_byte_rate", rate))
	began := time.Now()
	for range requests {
		if err := produce(busy); err != nil {
			t.Fatal(err)
		}
	}
	// One second of the quota may be used at once, and the last request is not followed by a wait.
	least := time.Duration((requests-1)*size/rate*float64(time.Second)) - 1100*time.Millisecond
	if took := time.Since(began); took < least {
		t.Errorf("%d bytes were accepted in %v with a quota of %.0f per second", requests*size, took, rate)
	}

	setQuotas(t, n, quotaOf("busy", "producer_byte_rate", 1))
	if err := produce(busy); err != nil { // the response says that the client must wait for hours
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- produce(busy) }()
	for range 50 {
		if err := produce(free); err != nil {
			t.Fatal(err)
		}
	}
	select {
	case err := <-done:
		t.Errorf("a producer over its quota was served: %v", err)
	default:
	}
}

// TestFetchQuota: a consumer gets all records at the rate of its quota, also a batch that is larger than
// the quota of the whole window.
func TestFetchQuota(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	n := start(t, vfs.NewMem(), "/data", "quota.window.num=2")
	defer stop(t, n)
	producer := client(t, n, kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if _, err := kadm.NewClient(producer).CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	const records = 6
	for range records {
		if err := producer.ProduceSync(ctx, &kgo.Record{Value: make([]byte, 200_000)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for _, rate := range []float64{400_000, 150_000} { // the second is less than one batch in its window
		id := fmt.Sprint("reader-", rate)
		setQuotas(t, n, quotaOf(id, "consumer_byte_rate", rate))
		consumer := client(t, n, kgo.ClientID(id), kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		began, got := time.Now(), 0
		want := records
		if rate < 200_000 {
			want = 2
		}
		for got < want {
			fetches := consumer.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatal(err)
			}
			got += fetches.NumRecords()
		}
		took := time.Since(began)
		t.Logf("%d records at %.0f bytes/s in %v", got, rate, took)
		if least := time.Duration(float64(want-2) * 200_000 / rate * float64(time.Second)); took < least/2 {
			t.Errorf("%d records at %.0f bytes/s in %v", got, rate, took)
		}
		consumer.Close()
	}
}

// TestMutationQuota: new clients get an error once the tokens are used up, old ones wait afterwards.
func TestMutationQuota(t *testing.T) {
	t.Parallel()
	n := start(t, vfs.NewMem(), "/data")
	defer stop(t, n)
	// 1.1 tokens, and so few later that the time between requests does not count.
	setQuotas(t, n, quotaOf("admin", "controller_mutation_rate", 0.1))
	c := client(t, n, kgo.ClientID("admin"))
	create := func(version int16, name string, partitions int32) (int16, int32) {
		t.Helper()
		req := kmsg.NewPtrCreateTopicsRequest()
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, 1
		req.Topics, req.TimeoutMillis = append(req.Topics, topic), 10_000
		resp := n.request(t, "admin", version, req).(*kmsg.CreateTopicsResponse)
		return resp.Topics[0].ErrorCode, resp.ThrottleMillis
	}
	if code, ms := create(7, "a", 16); code != 0 || ms != 0 {
		t.Errorf("with all tokens: error %d, %d ms", code, ms)
	}
	if code, ms := create(7, "b", 1); code != kerr.ThrottlingQuotaExceeded.Code || ms < 100_000 || ms > 149_000 {
		t.Errorf("with -14.9 tokens: error %d, %d ms, want %d and up to 149000", code, ms, kerr.ThrottlingQuotaExceeded.Code)
	}
	if code, ms := create(5, "b", 1); code != 0 || ms < 110_000 || ms > 159_000 {
		t.Errorf("an old client: error %d, %d ms, want 0 and up to 159000", code, ms)
	}
	// Metadata with a new topic: older clients do not know the error.
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("auto")}}, true
	auto := func() int16 { return n.request(t, "admin", 12, req).(*kmsg.MetadataResponse).Topics[0].ErrorCode }
	if code := auto(); code != kerr.UnknownTopicOrPartition.Code || n.Image().Topic("auto") != nil {
		t.Errorf("a topic that is created automatically: error %d, want %d", code, kerr.UnknownTopicOrPartition.Code)
	}
	setQuotas(t, n)
	if code := auto(); code != 0 {
		t.Errorf("a topic that is created automatically, without a quota: error %d", code)
	}
	resp, err := kadm.NewClient(c).DeleteTopics(t.Context(), "a", "b")
	if err != nil || resp.Error() != nil {
		t.Errorf("without a quota: %v %v", err, resp.Error())
	}
}

// request sends one request over a connection of its own.
func (n *Node) request(t *testing.T, clientID string, version int16, req kmsg.Request) kmsg.Response {
	t.Helper()
	nc, err := net.Dial("tcp", n.Addr(""))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	_ = nc.SetDeadline(time.Now().Add(20 * time.Second))
	req.SetVersion(version)
	if _, err := nc.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, req, 1)); err != nil {
		t.Fatal(err)
	}
	resp, err := readResponse(nc, req)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

func readResponse(nc net.Conn, req kmsg.Request) (kmsg.Response, error) {
	var size [4]byte
	if _, err := io.ReadFull(nc, size[:]); err != nil {
		return nil, err
	}
	b := make([]byte, int(size[0])<<24|int(size[1])<<16|int(size[2])<<8|int(size[3]))
	if _, err := io.ReadFull(nc, b); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	b = b[4:]
	if resp.IsFlexible() && req.Key() != int16(kmsg.ApiVersions) {
		b = b[1:]
	}
	return resp, resp.ReadFrom(b)
}

// TestRequestQuota: a client that uses too much time waits, at most one window at a time.
func TestRequestQuota(t *testing.T) {
	t.Parallel()
	n := start(t, vfs.NewMem(), "/data", "quota.window.num=2")
	defer stop(t, n)
	setQuotas(t, n, quotaOf("poller", "request_percentage", 0.001))
	nc, err := net.Dial("tcp", n.Addr(""))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	_ = nc.SetDeadline(time.Now().Add(20 * time.Second))
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 12
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("poller")).AppendRequest(nil, req, 1)
	var last time.Duration
	var before time.Time
	for range 100 {
		began := time.Now()
		if _, err := nc.Write(frame); err != nil {
			t.Fatal(err)
		}
		resp, err := readResponse(nc, req)
		if err != nil {
			t.Fatal(err)
		}
		if last > 0 { // the previous response had a throttle time, which began after its request was sent
			if took := time.Since(before); took < last {
				t.Errorf("served after %v, with a throttle time of %v", took, last)
			}
			return
		}
		before = began
		ms, _ := resp.(kmsg.ThrottleResponse).Throttle()
		last = time.Duration(ms) * time.Millisecond
		if last > time.Second {
			t.Errorf("a throttle time of %v", last)
		}
	}
	t.Error("100 requests were not throttled")
}

// TestConnectionRateQuota: an address over its quota is disconnected, after at most one window.
func TestConnectionRateQuota(t *testing.T) {
	t.Parallel()
	n := start(t, vfs.NewMem(), "/data")
	defer stop(t, n)
	rate := 0.5 // 5 connections in the 10 seconds that may be used at once; one may be the node's own
	setQuotas(t, n, meta.QuotaRecord{
		QuotaEntity: meta.QuotaEntity{Parts: meta.QuotaIP, IP: "::ffff:127.0.0.1"}, Key: "connection_creation_rate", Value: &rate,
	})
	connect := func() error {
		nc, err := net.Dial("tcp", n.Addr(""))
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		_ = nc.SetDeadline(time.Now().Add(20 * time.Second))
		req := kmsg.NewPtrApiVersionsRequest()
		_, err = nc.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1))
		if err == nil {
			_, err = readResponse(nc, req)
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("a connection is neither served nor closed")
		}
		return err
	}
	began, served := time.Now(), 0
	for connect() == nil {
		served++
		if most := 5 + int(rate*time.Since(began).Seconds()+1); served > most {
			t.Fatalf("%d connections were served, not %d", served, most)
		}
	}
	if served == 0 {
		t.Error("the first connection was refused")
	}
}

// TestMutationQuotaOfCluster: a quota that is set through one broker counts what a client does through
// all of them.
func TestMutationQuotaOfCluster(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	defer v.close()
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	req := kmsg.NewPtrAlterClientQuotasRequest()
	entry := kmsg.NewAlterClientQuotasRequestEntry()
	entity := kmsg.NewAlterClientQuotasRequestEntryEntity()
	entity.Type, entity.Name = "client-id", kmsg.StringPtr("admin")
	op := kmsg.NewAlterClientQuotasRequestEntryOp()
	op.Key, op.Value = "controller_mutation_rate", 1
	entry.Entity, entry.Ops = append(entry.Entity, entity), append(entry.Ops, op)
	req.Entries = append(req.Entries, entry)
	resp := v.nodes[0].request(t, "other", 1, req).(*kmsg.AlterClientQuotasResponse)
	if len(resp.Entries) != 1 || resp.Entries[0].ErrorCode != 0 {
		t.Fatalf("%+v", resp)
	}
	v.await("the quota", func(n *Node) bool { return n.quotas.LimitsMutations() })
	create := func(n *Node, clientID, name string, partitions int32) int16 {
		req := kmsg.NewPtrCreateTopicsRequest()
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, 1
		req.Topics, req.TimeoutMillis = append(req.Topics, topic), 10_000
		return n.request(t, clientID, 7, req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode
	}
	if code := create(v.nodes[0], "admin", "first", 100); code != 0 {
		t.Errorf("the first: error %d", code)
	}
	for i, n := range v.nodes {
		if code := create(n, "admin", fmt.Sprint("refused-", i), 1); code != kerr.ThrottlingQuotaExceeded.Code {
			t.Errorf("through node %d: error %d, want %d", i+1, code, kerr.ThrottlingQuotaExceeded.Code)
		}
		if code := create(n, "other", fmt.Sprint("free-", i), 1); code != 0 {
			t.Errorf("another client through node %d: error %d", i+1, code)
		}
	}
}
