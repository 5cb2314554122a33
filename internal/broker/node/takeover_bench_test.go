// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
)

// BenchmarkTakeover times a node's start on the directory of a Kafka that has stopped cleanly, until the node serves
// clients. With TAKEOVER_LARGE set, the directories have 1 and 10 GB. Otherwise they have a fiftieth of that.
func BenchmarkTakeover(b *testing.B) {
	size := 20
	if os.Getenv("TAKEOVER_LARGE") != "" {
		size = 1000
	}

	for _, c := range []struct{ megabytes, partitions int }{{size, 20}, {10 * size, 20}, {size, 1000}} {
		b.Run(fmt.Sprintf("MB=%d/partitions=%d", c.megabytes, c.partitions), func(b *testing.B) {
			dir := b.TempDir()
			writeStoppedKafka(b, dir, c.megabytes*1e6/c.partitions, c.partitions)
			settings := assert.Must(config.Load(config.Options{SingleNode: true, Overrides: []string{
				"listeners=PLAINTEXT://127.0.0.1:0", "log.dirs=" + dir, "gregor.http.listener=none", agreesToTakeover}}))

			for b.Loop() {
				n := New(Config{Settings: settings})
				assert.NoError(b, n.Start(b.Context()))

				b.StopTimer()
				assert.NoError(b, n.Close(b.Context()))
				assert.NoError(b, takeover.Undo(vfs.OS(), []string{dir}, "", func(takeover.Undoing) error { return nil }))
				b.StartTimer()
			}
		})
	}
}

// writeStoppedKafka lets Gregor write the logs, whose segments, indexes and snapshots have Kafka's format.
func writeStoppedKafka(b *testing.B, dir string, bytesEach, partitions int) {
	const batchBytes = 16_000
	kafka := &kafkadir.Dir{T: b, FS: vfs.OS(), Path: dir}
	d := assert.Must(storage.OpenDir(storage.DirConfig{FS: kafka.FS, Path: dir, NodeID: 1, ClusterID: kafkadir.Cluster}))
	records := [][]byte{kafkadir.Broker(1, "kafka:9092"), kafkadir.Topic("orders", kafkasTopic)}
	builder, value := batch.NewBuilder(batch.None), make([]byte, batchBytes)
	for i := range int32(partitions) {
		records = append(records, kafkadir.Partition(kafkasTopic, i, 0, 1))
		log := assert.Must(d.Open(storage.Name{Topic: "orders", Partition: i}, kafkasTopic, storage.LogConfig{Create: true}.WithDefaults()))
		for sequence := range int32(bytesEach / batchBytes) {
			builder.Reset()
			builder.SetProducer(7, 0, sequence)
			builder.Append(time.Now().UnixMilli(), nil, value)
			assert.Must(log.Append(assert.Must(builder.Bytes()), storage.Append{}))
		}
	}
	assert.NoError(b, d.Close())

	for _, own := range assert.Must(filepath.Glob(filepath.Join(dir, "gregor-*"))) {
		assert.NoError(b, os.RemoveAll(own))
	}
	kafka.Metadata(1, records...)
}
