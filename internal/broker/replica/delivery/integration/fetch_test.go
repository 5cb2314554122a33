// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/protocol/shareheader"
	"gregor/internal/testing/await"
)

func TestAcknowledgementsSurviveAPowerCut(t *testing.T) {
	r := start(t)
	for range 4 {
		r.append(3)
	}
	a, b := r.member("a"), r.member("b")
	a.gets("0-8#1", func(q *kmsg.ShareFetchRequest) { q.MaxRecords = 7 })
	b.gets("9-10#1", exactly(2))
	r.is(b.ack(8, 9, accept), kerr.InvalidRecordState)
	r.is(b.ack(9, 11, accept), kerr.InvalidRequest)
	r.ok(a.ack(0, 8, accept, release, reject, accept, accept, accept, release, release, accept))
	r.is(a.ack(2, 2, accept), kerr.InvalidRecordState)
	b.gets("1-1#2 6-7#2 11-11#1", acking(9, 9, accept))
	r.equal(b.batches(), "[0 6 9]")
	b.gets("", acking(6, 6, accept)) // does not wait

	r.broker.CutPower()
	r.broker.Restart()
	r.member("c").gets("1-1#2 7-7#2 10-11#1")
}

func TestWaitingFetch(t *testing.T) {
	r := start(t)
	r.configure("share.partition.max.record.locks=100")
	a, b := r.member("a"), r.member("b")
	a.getsAfter("0-99#1", func() { r.append(100) })
	r.append(1)
	b.gets("", noWait)
	b.getsAfter("100-100#1", func() { r.ok(a.ack(1, 99, accept)) })
	b.getsAfter("0-0#2", a.conn.Close)
	r.append(1)
	b.getsAfter("101-111#1", func() { r.append(10) }, func(q *kmsg.ShareFetchRequest) { q.MinBytes = 1000 })
	r.append(2)
	r.append(2)
	b.gets("112-113#1", func(q *kmsg.ShareFetchRequest) { q.MaxBytes = 1 })
}

func TestLockEndsUnlessRenewed(t *testing.T) {
	r := start(t)
	r.append(2)
	a, b := r.member("a"), r.member("b")
	a.gets("0-1#1")
	r.equal(a.last.AcquisitionLockTimeoutMillis, "60000")
	r.configure("share.record.lock.duration.ms=1000") // so the renewed lock ends first
	r.ok(a.ack(1, 1, renew))
	b.gets("1-1#2")
	r.is(a.ack(1, 1, accept), kerr.InvalidRecordState)
	r.configure("share.renew.acknowledge.enable=false")
	r.is(a.ack(0, 0, renew), kerr.InvalidRecordState)
}

func TestSessions(t *testing.T) {
	r := start(t, brokertest.Override("group.share.max.size=1"), brokertest.Override("group.share.max.share.sessions=1"))
	r.append(3)
	a, b := r.member("a"), r.member("b")
	epoch := func(n int32) edit { return func(q *kmsg.ShareFetchRequest) { q.ShareSessionEpoch = n } }
	a.fails(kerr.ShareSessionNotFound, epoch(1))
	r.is(a.ack(0, 0, accept), kerr.InvalidShareSessionEpoch)
	for _, bad := range []edit{
		acking(0, 0, accept),
		func(q *kmsg.ShareFetchRequest) { q.GroupID = nil },
		func(q *kmsg.ShareFetchRequest) { q.MemberID = new(strings.Repeat("x", 37)) },
		func(q *kmsg.ShareFetchRequest) { q.IsRenewAck = true },
		func(q *kmsg.ShareFetchRequest) { q.ShareAcquireMode = 2 },
	} {
		a.fails(kerr.InvalidRequest, bad)
	}
	a.gets("0-2#1")
	a.fails(kerr.InvalidShareSessionEpoch, epoch(7))
	a.fails(kerr.InvalidRequest, acking(0, 0, renew))
	b.fails(kerr.ShareSessionLimitReached, noWait)

	// The member keeps its locks on a new connection, also of a partition that it no longer fetches.
	again := r.member("a")
	again.gets("", noWait)
	a.conn.Close()
	r.append(1)
	again.gets("", func(q *kmsg.ShareFetchRequest) {
		q.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: r.id, Partitions: []int32{0}}}
	})
	r.ok(again.ack(0, 0, accept))
	again.gets("", epoch(-1), acking(1, 1, accept))
	b.gets("2-2#2 3-3#1")
}

func TestUnknownPartitions(t *testing.T) {
	r := start(t)
	r.member("a").fails(kerr.UnknownTopicID, func(q *kmsg.ShareFetchRequest) { q.Topics[0].TopicID[0]++ })
	r.member("b").fails(kerr.UnknownTopicOrPartition, func(q *kmsg.ShareFetchRequest) { q.Topics[0].Partitions[0].Partition = -1 })
	r.member("c").fails(kerr.UnknownServerError, func(q *kmsg.ShareFetchRequest) { q.GroupID = new("nobody") })
	r.append(1)
	d := r.member("d")
	d.gets("0-0#1")
	_, err := r.admin.DeleteTopic(r.ctx, topic)
	r.ok(err)
	r.is(d.ack(0, 0, accept), kerr.UnknownTopicID)
	d.fails(kerr.UnknownTopicID)
}

// The sessions of former members stay open, so the share partition must notice each reset by itself.
func TestStartOffsets(t *testing.T) {
	r := start(t)
	r.produce(&kgo.Record{Timestamp: time.Now().Add(-2 * time.Hour)})
	r.append(3)
	r.member("a").gets("0-3#1")
	r.initialize(2, 2)
	r.member("b").gets("2-3#1")
	r.configure("share.auto.offset.reset=by_duration:PT1H")
	r.initialize(3, -1)
	r.member("c").gets("1-3#1")

	r.initialize(4, 0)
	_, err := r.admin.DeleteRecords(r.ctx, kadm.Offsets{topic: {0: {Topic: topic, At: 3}}})
	r.ok(err)
	r.member("d").gets("3-3#1")

	r.configure("share.auto.offset.reset=latest")
	r.initialize(5, -1)
	e := r.member("e")
	await.True(r, "a new record is delivered", func() bool {
		r.append(1)
		got, _ := e.fetch(noWait)
		return got != ""
	})
	r.equal(e.batches()[0] > 3, "true")
}

func TestReadCommitted(t *testing.T) {
	r := start(t)
	r.configure("share.isolation.level=read_committed")
	producer := r.client(kgo.TransactionalID("t"))
	begin := func() {
		r.ok(producer.BeginTransaction())
		r.ok(producer.ProduceSync(r.ctx, numbered(1)...).FirstErr())
	}
	begin()
	r.append(1)
	r.ok(producer.EndTransaction(r.ctx, kgo.TryAbort))
	begin()
	a := r.member("a")
	a.gets("1-1#1")
	r.equal(a.batches(), "[1]")
	a.getsAfter("3-3#1", func() { r.ok(producer.EndTransaction(r.ctx, kgo.TryCommit)) })
	begin()
	a.gets("", noWait)
	r.configure("share.isolation.level=read_uncommitted")
	a.gets("5-5#1")
}

func with(header, value string) *kgo.Record {
	return &kgo.Record{Key: []byte("key"), Value: make([]byte, 200), Headers: []kgo.RecordHeader{{Key: header, Value: []byte(value)}}}
}

func TestScheduleAndRetryDelay(t *testing.T) {
	r := start(t)
	r.configure("gregor.share.schedule.enable=true", "gregor.share.retry.delay.ms=200")
	later := time.Now().Add(time.Hour).Format(time.RFC3339)
	r.produce(with(shareheader.NotBefore, later),
		with(shareheader.ExpiresAt, later), with(shareheader.ExpiresAt, "1"), with(shareheader.NotBefore, "soon"))
	a := r.member("a")
	a.gets("1-1#1 3-3#1")

	due := time.Now().UnixMilli() + 200
	r.produce(with(shareheader.NotBefore, strconv.FormatInt(due, 10)))
	a.gets("4-4#1")
	released := time.Now()
	r.ok(a.ack(3, 4, accept, release))
	a.gets("4-4#2")
	if released.UnixMilli() < due || time.Since(released) < 200*time.Millisecond {
		t.Error("a record came too early")
	}

	r.ok(a.ack(4, 4, accept))
	r.broker.Kill()
	r.broker.Restart()
	r.member("b").gets("1-1#1")
}

func TestRightsAndQuota(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, options(brokertest.Secure(), brokertest.Override("quota.window.size.seconds=20"))...)
	b.Topic(topic, 1)
	r := newRig(t, b, func(opts ...kgo.Opt) *kgo.Client { return b.User("admin", append(opts, quick...)...) })
	r.initialize(1, 0)
	r.append(5000)
	allow := func(acls *kadm.ACLBuilder) {
		_, err := r.admin.CreateACLs(r.ctx, acls.Allow("User:ann").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
		r.ok(err)
	}
	a := &member{rig: r, conn: b.User("ann"), name: "a"}
	a.fails(kerr.GroupAuthorizationFailed)
	r.is(a.ack(0, 0, accept), kerr.GroupAuthorizationFailed)
	allow(kadm.NewACLs().Groups(group))
	a.fails(kerr.TopicAuthorizationFailed)
	r.is(a.ack(0, 0, accept), kerr.TopicAuthorizationFailed)
	allow(kadm.NewACLs().Topics(topic))

	_, err := r.admin.AlterClientQuotas(r.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1000}},
	}})
	r.ok(err)
	other := &member{rig: r, conn: b.User("ann"), name: "b"}
	a.gets("0-0#1", exactly(1))
	other.gets("")
	r.equal(a.last.ThrottleMillis > 0 && other.last.ThrottleMillis > 0, "true")
}

func TestFetchOfZeroBytesAcquiresNothing(t *testing.T) {
	r := start(t)
	r.append(2)
	a := r.member("a")
	a.gets("0-0#1", exactly(1))
	a.gets("", noWait, func(q *kmsg.ShareFetchRequest) { q.MaxBytes = 0 })
	a.gets("1-1#1")
}

func TestFetchWithAMinimum(t *testing.T) {
	r := start(t)
	least := func(q *kmsg.ShareFetchRequest) { q.MinBytes = 1000 }
	a := r.member("a")
	r.append(2)
	a.gets("0-1#1")

	r.append(1)
	a.gets("", least, acking(0, 0, accept))
	a.getsAfter("2-12#1", func() { r.append(10) }, least)
	r.append(20)
	a.gets("13-32#1", least, acking(1, 12, accept))

	// None of these fetches could get more by waiting.
	r.append(2)
	a.gets("33-34#1", least, exactly(2))
	r.ok(a.ack(34, 34, release))
	a.gets("34-34#2", least)
	r.append(1)
	a.gets("35-35#1", least, noWait, acking(33, 34, accept))
}
