// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/broker/replica/inflight"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/await"
)

const (
	group, topic   = "work:ers", "jobs"
	requestTimeout = time.Minute

	accept, release, reject, renew = inflight.Accept, inflight.Release, inflight.Reject, inflight.Renew
)

// rig is a broker or a cluster with a topic and a share group.
type rig struct {
	testing.TB
	ctx    context.Context
	broker *brokertest.Broker // that members ask
	client func(...kgo.Opt) *kgo.Client
	cl     *kgo.Client
	admin  *kadm.Client
	id     [16]byte
}

func options(more ...brokertest.Option) (opts []brokertest.Option) {
	for _, kv := range []string{
		"share.coordinator.state.topic.num.partitions=3", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"group.share.min.record.lock.duration.ms=1000", "group.share.record.lock.duration.ms=60000",
		"group.share.min.heartbeat.interval.ms=100", "group.share.heartbeat.interval.ms=100", "group.share.assignment.interval.ms=0",
	} {
		opts = append(opts, brokertest.Override(kv))
	}
	return append(opts, more...)
}

var quick = []kgo.Opt{
	kgo.DefaultProduceTopic(topic), kgo.MetadataMinAge(20 * time.Millisecond), kgo.RequestRetries(1000),
	kgo.RequestTimeoutOverhead(requestTimeout),
	kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
}

func plainClients(t testing.TB, addrs ...string) func(...kgo.Opt) *kgo.Client {
	return func(opts ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(append(opts, quick...), kgo.SeedBrokers(addrs...))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return cl
	}
}

func newRig(t testing.TB, b *brokertest.Broker, client func(...kgo.Opt) *kgo.Client) *rig {
	ctx, cancel := context.WithTimeout(t.Context(), 2*requestTimeout)
	t.Cleanup(cancel)
	r := &rig{TB: t, ctx: ctx, broker: b, client: client, cl: client(kgo.ManualFlushing(), kgo.MaxBufferedRecords(1<<30))}
	r.admin = kadm.NewClient(r.cl)
	await.True(r, "the topic exists", func() bool {
		topics, _ := r.admin.ListTopics(ctx, topic)
		r.id = topics[topic].ID
		return r.id != [16]byte{}
	})
	return r
}

// start returns a rig with one partition, where the group starts at offset 0.
func start(t *testing.T, opts ...brokertest.Option) *rig {
	t.Parallel()
	b := brokertest.Start(t, options(opts...)...)
	b.Topic(topic, 1)
	r := newRig(t, b, plainClients(t, b.Addr()))
	r.initialize(1, 0)
	return r
}

func (r *rig) ok(err error) {
	r.Helper()
	r.is(err, nil)
}

func (r *rig) is(got, want error) {
	r.Helper()
	if !errors.Is(got, want) {
		r.Fatalf("got %v, want %v", got, want)
	}
}

func (r *rig) equal(got any, want string) {
	r.Helper()
	if fmt.Sprint(got) != want {
		r.Fatalf("got %v, want %s", got, want)
	}
}

// initialize sets the state of partition 0, as the group coordinator does.
func (r *rig) initialize(stateEpoch int32, start int64) {
	await.True(r, "the state is initialized", func() bool {
		resp, err := (&kmsg.InitializeShareGroupStateRequest{GroupID: group, Topics: []kmsg.InitializeShareGroupStateRequestTopic{{
			TopicID: r.id, Partitions: []kmsg.InitializeShareGroupStateRequestTopicPartition{{StateEpoch: stateEpoch, StartOffset: start}},
		}}}).RequestWith(r.ctx, r.cl.Broker(int(r.coordinator())))
		return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
	})
}

func (r *rig) coordinator() (node int32) {
	key := group + ":" + base64.RawURLEncoding.EncodeToString(r.id[:]) + ":0"
	await.True(r, "there is a share coordinator", func() bool {
		resp, err := (&kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{key}}).RequestWith(r.ctx, r.cl)
		if err != nil {
			return false
		}
		node = resp.Coordinators[0].NodeID
		return resp.Coordinators[0].ErrorCode == 0
	})
	return node
}

// configure sets configs of the group.
func (r *rig) configure(configs ...string) {
	r.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, kv := range configs {
		name, value, _ := strings.Cut(kv, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	await.True(r, "the configs are set", func() bool {
		resp, err := (&kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource},
		}).RequestWith(r.ctx, r.cl.Broker(int(r.broker.ID())))
		return err == nil && resp.Resources[0].ErrorCode == 0
	})
}

// produce writes records.
func (r *rig) produce(records ...*kgo.Record) {
	r.Helper()
	first := kgo.AbortingFirstErrPromise(r.cl)
	for _, record := range records {
		r.cl.Produce(r.ctx, record, first.Promise())
	}
	r.ok(cmp.Or(r.cl.Flush(r.ctx), first.Err()))
}

// append writes n records to partition 0 as one batch.
func (r *rig) append(n int) {
	r.Helper()
	b := batch.NewBuilder(batch.None)
	for range n {
		b.Append(time.Now().UnixMilli(), nil, make([]byte, 100))
	}
	records, err := b.Bytes()
	r.ok(err)
	resp, err := (&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{{
		TopicID: r.id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}},
	}}}).RequestWith(r.ctx, r.cl.Broker(int(r.broker.ID())))
	r.ok(err)
	r.ok(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

func numbered(n int) (records []*kgo.Record) {
	for i := range n {
		records = append(records, kgo.KeyStringRecord(strconv.Itoa(i), fmt.Sprintf("%0100d", i)))
	}
	return records
}

// member sends single requests for partition 0.
type member struct {
	*rig
	conn  *kgo.Client
	name  string
	epoch int32
	last  *kmsg.ShareFetchResponse
}

func (r *rig) member(name string) *member {
	return &member{rig: r, conn: r.client(kgo.ClientID("client-" + name)), name: name}
}

type edit = func(*kmsg.ShareFetchRequest)

func noWait(q *kmsg.ShareFetchRequest) { q.MaxWaitMillis = 0 }

func exactly(n int32) edit {
	return func(q *kmsg.ShareFetchRequest) { q.MaxRecords, q.ShareAcquireMode = n, 1 }
}

func acking(first, last int64, t inflight.AckType) edit {
	return func(q *kmsg.ShareFetchRequest) {
		q.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{int8(t)}},
		}
	}
}

// fetch returns the acquired records as "first-last#count", and the first error of the response.
func (m *member) fetch(edits ...edit) (string, error) {
	q := &kmsg.ShareFetchRequest{
		GroupID: new(group), MemberID: &m.name, ShareSessionEpoch: m.epoch, MaxWaitMillis: math.MaxInt32, MaxBytes: 1 << 20,
		MaxRecords: 500,
		Topics:     []kmsg.ShareFetchRequestTopic{{TopicID: m.id, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)}},
	}
	for _, e := range edits {
		e(q)
	}
	resp, err := q.RequestWith(m.ctx, m.conn.Broker(int(m.broker.ID())))
	if err != nil {
		return "", err
	}
	m.last = resp
	if resp.ErrorCode == 0 {
		m.epoch++
	}
	code, ranges := resp.ErrorCode, []string(nil)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			code = cmp.Or(code, p.ErrorCode, p.AcknowledgeErrorCode)
			for _, a := range p.AcquiredRecords {
				ranges = append(ranges, fmt.Sprintf("%d-%d#%d", a.FirstOffset, a.LastOffset, a.DeliveryCount))
			}
		}
	}
	return strings.Join(ranges, " "), kerr.ErrorForCode(code)
}

func (m *member) gets(want string, edits ...edit) {
	m.Helper()
	got, err := m.fetch(edits...)
	for errors.Is(err, kerr.NotLeaderForPartition) { // after a restart
		got, err = m.fetch(edits...)
	}
	m.ok(err)
	m.equal(got, want)
}

func (m *member) fails(want error, edits ...edit) {
	m.Helper()
	_, err := m.fetch(edits...)
	m.is(err, want)
}

// isRaised reports whether a gauge of the broker is above zero.
func (r *rig) isRaised(gauge string) bool {
	families, err := r.broker.Services().Metrics().(prometheus.Gatherer).Gather()
	r.ok(err)
	for _, family := range families {
		if family.GetName() == gauge {
			return family.GetMetric()[0].GetGauge().GetValue() > 0
		}
	}
	return false
}

// getsAfter checks that a fetch that waits is woken by an action.
func (m *member) getsAfter(want string, action func(), edits ...edit) {
	m.Helper()
	result := make(chan string, 1)
	go func() {
		got, err := m.fetch(edits...)
		result <- fmt.Sprint(got, err)
	}()
	await.True(m, "the fetch waits for records or for the disk", func() bool {
		return m.isRaised("gregor_share_waiting_fetches") || m.isRaised("gregor_storage_disk_full")
	})
	action()
	m.equal(<-result, want+"<nil>")
}

// batches returns the base offsets of the batches in the last response.
func (m *member) batches() (offsets []int64) {
	for b := m.last.Topics[0].Partitions[0].Records; len(b) > 0; {
		v, rest, err := batch.Next(b)
		m.ok(err)
		m.ok(v.CheckCRC())
		offsets, b = append(offsets, v.BaseOffset()), rest
	}
	return offsets
}

func (m *member) ack(first, last int64, types ...inflight.AckType) error {
	a := kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: first, LastOffset: last}
	for _, t := range types {
		a.AcknowledgeTypes = append(a.AcknowledgeTypes, int8(t))
	}
	resp, err := (&kmsg.ShareAcknowledgeRequest{
		GroupID: new(group), MemberID: &m.name, ShareSessionEpoch: m.epoch, IsRenewAck: types[0] == renew,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: m.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{
			AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{a},
		}}}},
	}).RequestWith(m.ctx, m.conn.Broker(int(m.broker.ID())))
	if err != nil {
		return err
	}
	if resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	m.epoch++
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
