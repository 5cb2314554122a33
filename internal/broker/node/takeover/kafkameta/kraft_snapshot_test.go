// SPDX-License-Identifier: Apache-2.0

package kafkameta

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	k "gregor/internal/testing/kafkadir"
)

// readBack writes a snapshot of the records into a directory of Kafka, and reads that directory.
func readBack(t *testing.T, records ...meta.Record) *Cluster {
	t.Helper()
	snapshot := assert.Must(NewSnapshot(records, 10, 3, 1))
	d := k.Format(t, vfs.NewMem(), "/kafka", 1)
	d.Append("log/"+snapshot.FileName(), snapshot.Content)
	return assert.Must(ReadKRaft(d.FS, "/kafka/log"))
}

func TestASnapshotKeepsUsersAndSettings(t *testing.T) {
	producers := k.Record(15, 0, k.Int32(1), k.Int64(7), k.Int64(3000), k.Tags())
	original := assert.Must(translated(scram, quota, producers, k.AllowRead(1, "ann", "t"), k.TopicSetting("orders", "retention.ms", "5")))
	var records []meta.Record
	for r := range original.Image.Records() {
		switch r.(type) {
		case meta.TopicRecord, meta.PartitionRecord, meta.ConfigRecord,
			meta.ACLRecord, meta.ScramRecord, meta.QuotaRecord, meta.ProducerIDsRecord:
			records = append(records, r)
		}
	}

	c := readBack(t, records...)
	assert.Equal(t, "where the log continues", []int64{int64(c.Epoch), c.End}, []int64{3, 10})
	again := c.Translate(target)
	assert.Equal(t, "refusals", again.Refusals, nil)
	// Each translation begins a new leader epoch, so the partition is compared in the next test.
	_, got, _ := strings.Cut(describe(again.Image), "; ")
	_, want, _ := strings.Cut(describe(original.Image), "; ")
	assert.Equal(t, "the records", got, want)
	assert.Equal(t, "number of records", strings.Count(got, ";")+1, 5)
}

func TestASnapshotKeepsAPartitionAndRegistersNoBroker(t *testing.T) {
	p := meta.Partition{
		Replicas: []int32{3, 1, 2, 4}, ISR: []int32{1}, Removing: []int32{3}, Adding: []int32{4}, ELR: []int32{2}, LastELR: []int32{2, 3},
		Leader: 1, LeaderEpoch: 5, PartitionEpoch: 8,
	}
	broker := meta.Broker{ID: 1, Epoch: 7, Rack: "a", Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "a", Port: 39092}}}
	c := readBack(t, meta.FeatureRecord{Name: meta.MetadataVersion, Level: 22}, meta.BrokerRecord{Broker: broker},
		meta.TopicRecord{Name: "orders", ID: ordersID}, meta.PartitionRecord{Topic: ordersID, Partition: p})

	assert.Equal(t, "the partition", fmt.Sprintf("%+v", c.topics[ordersID].partitions[0].Partition), fmt.Sprintf("%+v", p))
	assert.Equal(t, "the metadata version is before 4.0", c.IsBeforeKafka4(), false)
	assert.Equal(t, "brokers that have not registered themselves", c.UnregisteredHosts(), []int32{1, 2, 3, 4})
}

func TestASnapshotLargerThanABatchIsReadWhole(t *testing.T) {
	value := strings.Repeat("v", snapshotBatchBytes/4)
	var records []meta.Record
	for _, key := range strings.Split("abcdefghij", "") {
		records = append(records, meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Key: key, Value: &value})
	}
	assert.Equal(t, "number of settings", len(readBack(t, records...).settings[meta.Resource{Type: meta.BrokerResource}]), len(records))
}

func TestASnapshotRefusesARecordThatKafkaLacks(t *testing.T) {
	_, err := NewSnapshot([]meta.Record{meta.TombstoneRecord{}}, 10, 3, 1)
	assert.Result(t, "a tombstone", "", err, "error: no record of Kafka")
}
