// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/node/topics"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// testBroker is a Service over a real log and the controller's real decisions, in memory and in simulated time. It leads the
// only partition of the tiered topic t. Each batch has one record, whose timestamp is 1000 plus its offset.
type testBroker struct {
	*Service
	t         *testing.T
	memory    *objstore.Memory
	disk      *vfs.Mem
	cacheDisk *vfs.Faulty // It is disk, as the cache uses it.
	table     *replica.Table
	partition *replica.Partition

	committing chan struct{} // a lock that synctest can wait for
	image      atomic.Pointer[meta.Image]
	pauses     atomic.Int64 // of the cleaner
	cleaned    atomic.Int64 // is its checkpoint
	returned   atomic.Bool  // tells that lost records are back in the log

	logMu  sync.Mutex
	logged strings.Builder
}

var testTopicID = meta.UUID{7}

// withBroker runs a story on a broker that has uploaded the offsets 0 to 29 as three objects, and has none of them locally.
func withBroker(t *testing.T, story func(*testing.T, *testBroker)) {
	t.Parallel()
	settings := testSettings()
	synctest.Test(t, func(t *testing.T) {
		b := startTestBroker(t, settings)
		for range 3 {
			b.addSegment(10, 10)
		}
		b.settle()
		assert.Equal(t, "local start", b.partition.Log().Start(), 30)
		story(t, b)
	})
}

func testSettings(overrides ...string) *config.Settings {
	return assert.Must(config.Load(config.Options{SingleNode: true, Overrides: append([]string{
		"remote.log.storage.system.enable=true", "gregor.tier.url=/store", "remote.log.manager.task.interval.ms=1000", "log.retention.ms=-1",
	}, overrides...)}))
}

func startTestBroker(t *testing.T, settings *config.Settings) *testBroker {
	b := &testBroker{t: t, memory: objstore.NewMemory(), disk: vfs.NewMem(), committing: make(chan struct{}, 1)}
	b.cacheDisk = vfs.NewFaulty(b.disk)
	b.image.Store(meta.Empty())
	b.cleaned.Store(-1)
	b.Service = New(Config{
		Store: b.memory, Settings: settings.Broker, Image: b.image.Load, Table: func() *replica.Table { return b.table },
		Controller: b, FS: b.cacheDisk, Now: time.Now, Log: slog.New(slog.NewTextHandler(b, nil)),
		RetentionLog: slog.New(slog.NewTextHandler(b, nil)),
		Cleaned:      func(*storage.Log) int64 { return b.cleaned.Load() },
		Returned:     func(*storage.Log) bool { return b.returned.Load() },
		PauseCleaner: func(*storage.Log) func() {
			b.pauses.Add(1)
			return func() {}
		},
	})

	noSchemas := func(string, config.SchemaChecks) func(batch.View) error { return nil }
	b.table = replica.NewTable(replica.Config{
		NodeID: 1, Controller: b, Remote: b.Service,
		Topic: func(img *meta.Image, name string) *replica.TopicConfig {
			return topics.ReplicaConfig(settings.Broker(), img, name, noSchemas)
		},
	})
	dir := assert.Must(storage.OpenDir(storage.DirConfig{
		FS: b.disk, Path: "/data", NodeID: 1, Events: b.table.Events(), RetentionInterval: time.Second,
	}))
	b.table.AddDir(dir)
	b.table.Strays(meta.Empty())
	t.Cleanup(func() {
		b.Close()
		b.table.Close()
		dir.Abandon()
	})

	b.apply(meta.BrokerRecord{Broker: meta.Broker{ID: 1}},
		meta.TopicRecord{Name: "t", ID: testTopicID}, replicasRecord(0, 1),
		topicSetting(config.RemoteStorageEnable, "true"), topicSetting("local.retention.bytes", "0"),
		topicSetting("max.message.bytes", "9000000"))
	b.partition = b.table.Named("t", 0)
	b.Start()
	return b
}

func replicasRecord(epoch int32, replicas ...int32) meta.Record {
	return meta.PartitionRecord{Topic: testTopicID, Partition: meta.Partition{
		Replicas: replicas, Dirs: make([]meta.UUID, len(replicas)), ISR: []int32{1}, Leader: 1, LeaderEpoch: epoch, PartitionEpoch: epoch,
	}}
}

func topicSetting(name, value string) meta.Record {
	return meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Key: name, Value: &value}
}

func (b *testBroker) RaiseEpoch([16]byte, int32, int32)               {}
func (b *testBroker) ChangeISR([16]byte, int32, *partition.ISRChange) {}
func (b *testBroker) LeaveISR([16]byte, int32, int32)                 {}
func (b *testBroker) CatchUp(context.Context) error                   { return nil }

func (b *testBroker) CommitTier(_ context.Context, c metaplan.TierCommit) ([]error, error) {
	b.committing <- struct{}{}
	defer func() { <-b.committing }()
	c.Broker = 1
	records, results, err := metaplan.CommitTier(b.image.Load(), &c, time.Now().UnixMilli())
	if err != nil {
		return nil, err
	}
	return results, b.publish(records)
}

func (b *testBroker) apply(records ...meta.Record) {
	b.committing <- struct{}{}
	defer func() { <-b.committing }()
	assert.NoError(b.t, b.publish(records))
}

func (b *testBroker) publish(records []meta.Record) error {
	img, delta, err := b.image.Load().With(records)
	if err != nil {
		return err
	}

	err = b.table.Apply(delta)
	b.image.Store(img)
	b.Changed(delta)
	return err
}

func (b *testBroker) Write(line []byte) (int, error) {
	b.logMu.Lock()
	defer b.logMu.Unlock()
	return b.logged.Write(line)
}

func (b *testBroker) timesLogged(text string) int {
	b.logMu.Lock()
	defer b.logMu.Unlock()
	return strings.Count(b.logged.String(), text)
}

// settle lets uploads, retention and deletions finish. It ends between two rounds.
func (b *testBroker) settle() { time.Sleep(2*time.Minute + time.Millisecond) }

func (b *testBroker) addSegment(records, size int) {
	for range records {
		builder := batch.NewBuilder(batch.None)
		builder.Append(1000+b.partition.LogEnd(), nil, make([]byte, size))
		r := assert.Must(b.partition.Append(assert.Must(builder.Bytes()), -1, replica.AppendOptions{ExpectedEpoch: replica.NoEpoch}))
		assert.NoError(b.t, b.partition.Wait(b.t.Context(), r.LastOffset+1, r.LeaderEpoch))
	}
	assert.NoError(b.t, b.partition.Log().Roll())
}

// consume reads from an offset to the end, and fails if a record is out of place.
func (b *testBroker) consume(from int64) error {
	for from < b.partition.LogEnd() {
		res, err := b.partition.ReadWaiting(b.t.Context(), replica.ReadRequest{
			From: from, MaxBytes: 300, MinOne: true, Isolation: replica.ReadCommitted,
			CurrentLeaderEpoch: replica.NoEpoch, LastFetchedEpoch: replica.NoEpoch,
		})
		if err != nil {
			return err
		}

		var batches replica.BatchReader
		for batches.Reset(res.Slice); batches.More(); from++ {
			assert.Equal(b.t, "timestamp", assert.Must(batches.Next()).MaxTimestamp(), 1000+from)
			assert.NoError(b.t, assert.Must(batches.Whole()).CheckCRC())
		}
		res.Slice.Release()
	}
	return nil
}

func (b *testBroker) ask(req activity.TierRequest) (activity.TierResponse, error) {
	req.Topic = "t"
	return b.Serve(b.t.Context(), req, func(string) bool { return true })
}

func (b *testBroker) verified(read bool) activity.TierVerified {
	return assert.Must(b.ask(activity.TierRequest{Operation: activity.TierVerify, Read: read})).Verified
}

// expectReport checks that the status has all of some texts, or no problem if there are none.
func (b *testBroker) expectReport(texts ...string) {
	b.t.Helper()
	report := assert.Must(b.ask(activity.TierRequest{Operation: activity.TierStatus})).Tier
	got := fmt.Sprint(report.Error, report.Problems)
	if (len(texts) == 0 && got != "[]") || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) }) {
		b.t.Errorf("the status is %s, want %q", got, texts)
	}
}

func (b *testBroker) keys(part string) []string {
	return slices.DeleteFunc(b.memory.Keys(), func(key string) bool { return !strings.Contains(key, part) })
}

// fail makes the requests of a kind fail whose keys have a part.
func (b *testBroker) fail(failing objstore.Operation, part string, err error) {
	b.memory.SetFaults(func(op objstore.Operation, key string) (fault objstore.Fault) {
		if op == failing && strings.Contains(key, part) {
			fault.Err = err
		}
		return fault
	})
}
