// SPDX-License-Identifier: Apache-2.0

package finished

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/topics"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/assert"
)

// rig is a Service on broker 1, with real replicas and logs in memory and in simulated time. It leads the topic t. Brokers 2 and 3
// have the coordinators, which are a model.
type rig struct {
	*Service
	t     *testing.T
	disk  *vfs.Faulty
	table *replica.Table
	image *meta.Image
	topic meta.UUID
	epoch int32
	// unseen are committed records of the metadata that this broker gets when it catches up.
	unseen []meta.Record
	// clockAhead is the error of this broker's clock.
	clockAhead time.Duration
	// controllerErr fails CatchUp, and duringBackup runs while a deletion waits for a backup point.
	controllerErr error
	duringBackup  func()
	producers     int64

	groups   map[string]*testGroup
	mu       sync.Mutex // guards requests
	requests map[request]int
}

type request struct {
	broker int32
	key    int16
	group  string
}

// testGroup has offsets of both kinds, because a share group may leave state when it is deleted.
type testGroup struct {
	isShare           bool
	offsets, starts   map[share.Key]position
	fault, shareFault error // a *kerr.Error is an answer
}

var (
	errLost    = errors.New("the answer is lost")
	errOmitted = errors.New("the answer has no partitions")
)

var testSettings = assert.Must(config.Load(config.Options{SingleNode: true, Overrides: []string{"log.retention.bytes=1"}}))

// withRig runs a story on a topic with one partition and the given settings.
func withRig(t *testing.T, settings string, story func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := startRig(t)
		r.createTopic(1, settings)
		story(t, r)
	})
}

func startRig(t *testing.T) *rig {
	r := &rig{t: t, disk: vfs.NewFaulty(vfs.NewMem()), image: meta.Empty(), groups: map[string]*testGroup{}, requests: map[request]int{}}
	noSchemas := func(string, config.SchemaChecks) func(batch.View) error { return nil }
	r.table = replica.NewTable(replica.Config{NodeID: 1, Controller: r, Topic: func(img *meta.Image, name string) *replica.TopicConfig {
		return topics.ReplicaConfig(testSettings.Broker(), img, name, noSchemas)
	}})
	dir := assert.Must(storage.OpenDir(storage.DirConfig{
		FS: r.disk, Path: "/data", NodeID: 1, Events: r.table.Events(), RetentionInterval: time.Minute,
	}))
	r.table.AddDir(dir)
	r.table.Strays(meta.Empty())
	t.Cleanup(func() {
		r.table.Close()
		dir.Abandon()
	})

	r.Service = New(Config{
		Interval: time.Minute, Table: r.table, Image: func() *meta.Image { return r.image }, Ask: r.answer, CatchUp: r.catchUp,
		BeginDeletion: r.beginDeletion, Now: func() time.Time { return time.Now().Add(r.clockAhead) },
		Clock: steady.New(time.Now(), 0), Log: slog.New(slog.DiscardHandler),
	})
	r.setClock(0)
	r.apply(meta.BrokerRecord{Broker: meta.Broker{ID: 1}})
	for i, name := range []string{internaltopic.Offsets, internaltopic.ShareState} {
		id := meta.UUID{0, byte(i + 1)}
		r.apply(meta.TopicRecord{Name: name, ID: id}, ledBy(id, 0, 2, 0), ledBy(id, 1, 3, 0))
	}
	return r
}

func (r *rig) RaiseEpoch([16]byte, int32, int32)               {}
func (r *rig) ChangeISR([16]byte, int32, *partition.ISRChange) {}
func (r *rig) LeaveISR([16]byte, int32, int32)                 {}

func ledBy(topic meta.UUID, index, broker, epoch int32) meta.PartitionRecord {
	return meta.PartitionRecord{Topic: topic, Index: index, Partition: meta.Partition{
		Replicas: []int32{broker}, Dirs: make([]meta.UUID, 1), ISR: []int32{broker}, Leader: broker,
		LeaderEpoch: epoch, PartitionEpoch: epoch, Lossless: true,
	}}
}

// settingRecords reads words such as groups=a, which may leave out the prefix of the two settings.
func settingRecords(words string) (records []meta.Record) {
	for word := range strings.FieldsSeq(words) {
		key, value, _ := strings.Cut(word, "=")
		if config.Topics.Lookup(key) == nil {
			key = "gregor.retention." + key
		}
		records = append(records, meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Key: key, Value: &value})
	}
	return records
}

func (r *rig) createTopic(partitions int32, settings string) {
	if r.topic != (meta.UUID{}) {
		r.apply(meta.RemoveTopicRecord{ID: r.topic})
	}
	r.topic[0]++
	r.epoch = 0
	records := []meta.Record{meta.TopicRecord{Name: "t", ID: r.topic}}
	for index := range partitions {
		records = append(records, ledBy(r.topic, index, 1, 0))
	}
	r.apply(append(records, settingRecords(settings)...)...)
}

// apply gives the broker the records, after those that it has not seen.
func (r *rig) apply(records ...meta.Record) {
	img, delta, err := r.image.With(append(r.unseen, records...))
	assert.NoError(r.t, err)
	assert.NoError(r.t, r.table.Apply(delta))
	r.image, r.unseen = img, nil
	r.Changed(delta)
}

func (r *rig) elect() {
	r.epoch++
	next := ledBy(r.topic, 0, 1, r.epoch)
	next.Lossless = r.image.TopicByID(r.topic).Partition(0).Lossless
	r.apply(next)
}

func (r *rig) electUncleanly() {
	r.epoch++
	next := ledBy(r.topic, 0, 1, r.epoch)
	next.Lossless = false
	r.apply(next)
}

// setClock sets this broker's clock. The controllers have the right time.
func (r *rig) setClock(ahead time.Duration) {
	r.clockAhead = ahead
	right := time.Now().Round(0)
	r.cfg.Clock.Observe(r.cfg.Now(), 3, []time.Time{right, right, right})
}

func (r *rig) catchUp(context.Context) error {
	if r.controllerErr == nil && len(r.unseen) > 0 {
		r.apply()
	}
	return r.controllerErr
}

func (r *rig) beginDeletion(context.Context, [16]byte, int32) (func(), error) {
	if r.duringBackup != nil {
		r.duringBackup()
	}
	return func() {}, nil
}

func (r *rig) partition() *replica.Partition { return r.table.Named("t", 0) }

// round runs a round after a pause, and returns the start of the log.
func (r *rig) round(pause time.Duration) int64 {
	time.Sleep(pause)
	r.carryOut(r.t.Context(), r.survey(r.t.Context()))
	return r.partition().LogStart()
}

func (r *rig) write(v batch.View, origin replica.Origin) error {
	p := r.partition()
	written, err := p.Append(v, -1, replica.AppendOptions{Origin: origin, ExpectedEpoch: replica.NoEpoch, Unguarded: true})
	if err != nil {
		return err
	}
	return p.Wait(r.t.Context(), written.LastOffset+1, written.LeaderEpoch)
}

func jobs(n, size int) *batch.Builder {
	b := batch.NewBuilder(batch.None)
	for range n {
		b.Append(time.Now().UnixMilli(), nil, make([]byte, size))
	}
	return b
}

func (r *rig) produce(n int) {
	assert.NoError(r.t, r.write(assert.Must(jobs(n, 10).Bytes()), replica.FromClient))
}

// begin writes the records of a transaction, and returns its producer.
func (r *rig) begin(n int) int64 {
	r.producers++
	b := jobs(n, 10)
	b.SetProducer(r.producers, 0, 0)
	b.SetTransactional(true)
	assert.NoError(r.t, r.write(assert.Must(b.Bytes()), replica.FromClient))
	return r.producers
}

func (r *rig) end(producer int64) {
	assert.NoError(r.t, r.write(batch.EndTxnMarker(batch.Commit, time.Now().UnixMilli(), producer, 0, 0), replica.FromCoordinator))
}

// group creates a group that does not exist. It is a share group if its name begins with s.
func (r *rig) group(name string) *testGroup {
	if r.groups[name] == nil {
		r.groups[name] = &testGroup{isShare: name[0] == 's', offsets: map[share.Key]position{}, starts: map[share.Key]position{}}
	}
	return r.groups[name]
}

func (r *rig) commit(group string, offset int64) { r.commitInEpoch(group, offset, -1) }

func (r *rig) commitInEpoch(group string, offset int64, epoch int32) {
	g, key := r.group(group), share.Key{Group: group, Topic: r.topic}
	if g.isShare {
		g.starts[key] = position{offset: offset}
	} else {
		g.offsets[key] = position{offset: offset, epoch: epoch}
	}
}

func (r *rig) answer(_ context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if fetch, ok := req.(*kmsg.OffsetFetchRequest); ok {
		r.requests[request{broker, req.Key(), fetch.Groups[0].Group}]++
		return r.group(fetch.Groups[0].Group).fetch(fetch.Groups[0])
	}

	name := req.(*kmsg.ReadShareGroupStateSummaryRequest).GroupID
	r.requests[request{broker, req.Key(), name}]++
	g := r.group(name)
	switch {
	case errors.Is(g.shareFault, errLost):
		return nil, errLost
	case errors.Is(g.shareFault, errOmitted):
		return req.ResponseKind(), nil
	}
	return share.Serve(req, func(ops []share.Op) (outcomes []share.Outcome) {
		for _, op := range ops {
			at, has := g.starts[op.Key]
			if !has {
				at.offset = -1
			}
			outcomes = append(outcomes, share.Outcome{State: share.State{Start: at.offset}, Err: g.shareFault})
		}
		return outcomes
	}), nil
}

func (g *testGroup) fetch(asked kmsg.OffsetFetchRequestGroup) (kmsg.Response, error) {
	answer := kmsg.OffsetFetchResponseGroup{Group: asked.Group}
	var ofPartitions int16
	switch {
	case errors.Is(g.fault, errLost):
		return nil, errLost
	case errors.Is(g.fault, errOmitted):
		asked.Topics = nil
	case errors.Is(g.fault, kerr.TopicAuthorizationFailed):
		ofPartitions = apierror.Code(g.fault)
	case g.fault != nil:
		answer.ErrorCode = apierror.Code(g.fault)
	case g.isShare:
		answer.ErrorCode = kerr.GroupIDNotFound.Code
	}

	// The offsets are there even beside an error, so that a round that overlooks the error deletes records.
	for _, t := range asked.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{TopicID: t.TopicID}
		for _, index := range t.Partitions {
			at, has := g.offsets[share.Key{Group: asked.Group, Topic: t.TopicID, Partition: index}]
			if !has {
				at = position{offset: -1, epoch: -1}
			}
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{
				Partition: index, Offset: at.offset, LeaderEpoch: at.epoch, ErrorCode: ofPartitions,
			})
		}
		answer.Topics = append(answer.Topics, topic)
	}
	return &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{answer}}, nil
}
