// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/takeover/kafkameta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
)

var ordersID = meta.UUID{1}

const (
	guard        = "/gregor.undone"
	brokerEpoch  = 7
	firstSegment = "orders-0/" + kafkadir.FirstSegment
)

// setup describes a stopped node with its metadata in /a, and the topic orders in /b.
type setup struct {
	settings []string
	records  []meta.Record
	// fill replaces the three segments of orders, of which the first ends below the high watermark.
	fill func(*testing.T, *storage.Log)
}

type fixture struct {
	*Node
	t   *testing.T
	mem *vfs.Mem
}

func appendBatch(l *storage.Log, epoch int32, v batch.View) {
	v.SetBaseOffset(l.End())
	v.SetLeaderEpoch(epoch)
	assert.Must(l.Append(v, storage.Append{Origin: storage.Replication}))
}

func appendSegment(t *testing.T, l *storage.Log, epoch int32, batches int) {
	for range batches {
		appendBatch(l, epoch, kafkadir.Batch(0, 0, make([]byte, 100)))
	}
	assert.NoError(t, l.Roll())
	assert.NoError(t, l.Flush())
}

func threeSegments(t *testing.T, l *storage.Log) {
	appendSegment(t, l, 0, 10)
	appendSegment(t, l, 1, 10)
	l.SetHighWatermark(15)
}

func (s setup) stopped(t *testing.T) *fixture {
	t.Helper()
	settings := assert.Must(config.Load(config.Options{Overrides: append([]string{"log.dirs=/a,/b"}, s.settings...)}))
	f := &fixture{t: t, mem: vfs.NewMem()}
	f.Node = &Node{FS: f.mem, Settings: settings, ControllerPort: 9093, Now: time.Now(), NewID: func() meta.UUID { return meta.UUID{9} }}
	if s.fill == nil {
		s.fill = threeSegments
	}

	broker := meta.Broker{ID: 1, Epoch: brokerEpoch}
	for _, path := range []string{"/a", "/b"} {
		d := f.open(path)
		broker.Dirs = append(broker.Dirs, d.ID())
		if path == "/b" {
			c := storage.LogConfig{Create: true, IndexInterval: 1}.WithDefaults()
			s.fill(t, assert.Must(d.Open(storage.Name{Topic: "orders"}, ordersID, c)))
		}
		assert.NoError(t, d.Close())
	}
	broker.Endpoints = endpoints(settings.Broker().Advertised)

	image, _, err := meta.Empty().With(append([]meta.Record{
		meta.ClusterRecord{ID: kafkadir.Cluster, Created: 1}, meta.FeatureRecord{Name: meta.GregorVersion, Level: meta.BaseLevel},
		meta.FeatureRecord{Name: meta.MetadataVersion, Level: metadataVersion44}, meta.BrokerRecord{Broker: broker},
		meta.TopicRecord{Name: "orders", ID: ordersID}, partition(meta.Partition{Leader: 1, ISR: []int32{1}}, 1),
	}, s.records...))
	assert.NoError(t, err)
	voters := []quorum.Voter{{ID: 1, Endpoints: endpoints(settings.Broker().AdvertisedControllers)}}
	first := quorum.Bootstrap{Node: 1, Directory: broker.Dirs[0], Cluster: kafkadir.Cluster, Voters: voters}
	assert.NoError(t, (&quorum.Salvage{Image: image}).Restore(f.mem, "/a/"+metadataLog, first))
	assert.NoError(t, f.mem.SyncFS("/"))
	return f
}

func (f *fixture) open(path string) *storage.Dir {
	return assert.Must(storage.OpenDir(storage.DirConfig{
		FS: f.mem, Path: path, ClusterID: kafkadir.Cluster, NodeID: 1, BrokerEpoch: brokerEpoch, RetentionInterval: -1,
	}))
}

func endpoints(all []config.Endpoint) (out []meta.Endpoint) {
	for _, e := range all {
		protocol := slices.Index([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, e.Protocol)
		out = append(out, meta.Endpoint{Listener: e.Name, Host: e.Host, Port: uint16(e.Port), Protocol: int16(protocol)})
	}
	return out
}

func partition(p meta.Partition, replicas ...int32) meta.Record {
	p.Replicas, p.Dirs = replicas, make([]meta.UUID, len(replicas))
	p.LeaderEpoch = 3
	return meta.PartitionRecord{Topic: ordersID, Partition: p}
}

func setting(kind meta.ResourceType, name, key, value string) meta.Record {
	return meta.ConfigRecord{Resource: meta.Resource{Type: kind, Name: name}, Key: key, Value: &value}
}

func ofOrders(key, value string) meta.Record {
	return setting(meta.TopicResource, "orders", key, value)
}

func with(records ...meta.Record) setup { return setup{records: records} }

var secondBroker = meta.BrokerRecord{Broker: meta.Broker{ID: 2, Epoch: 1}}

func (f *fixture) files() map[string]string { return kafkadir.Files(f.mem, "/", true) }

func (f *fixture) gregorsFiles() map[string]string {
	files := f.files()
	maps.DeleteFunc(files, func(path, _ string) bool { return strings.Contains(path, "/kafka.") || strings.HasSuffix(path, guard) })
	return files
}

func (f *fixture) put(path, content string) {
	(&kafkadir.Dir{T: f.t, FS: f.mem, Path: "/"}).Append(path, []byte(content))
}

// handOver writes by way of the plan's file.
func (f *fixture) handOver() *Plan {
	f.t.Helper()
	plan, report, err := f.MakePlan()
	if err != nil {
		f.t.Fatal(err, report.Refusals)
	}
	assert.Must(f.Write(assert.Must(ParsePlan(assert.Must(plan.Encode()))), storage.LinkSegments))
	return plan
}

func (f *fixture) wantRefusal(plan *Plan, want string) {
	f.t.Helper()
	before := f.files()
	report, err := f.Write(plan, storage.LinkSegments)
	if err == nil || !strings.Contains(err.Error()+strings.Join(report.Refusals, "\n"), want) {
		f.t.Errorf("got %v %q, want a refusal with %q", err, report.Refusals, want)
	}
	assert.Equal(f.t, "the files are as before the refusal", maps.Equal(f.files(), before), true)
}

// kafkasImage reads the snapshot with the reader of a takeover.
func (f *fixture) kafkasImage() *meta.Image {
	return assert.Must(kafkameta.ReadKRaft(f.mem, "/a/kafka.data/"+metadataLog)).Translate(kafkameta.Target{Cluster: "c"}).Image
}
