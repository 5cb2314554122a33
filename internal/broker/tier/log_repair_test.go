// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"fmt"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// The partition's start lies within the first batch of the hole. The log's own start follows it a moment later.
func TestALocalHoleAtTheStartIsRepairedFromTheStore(t *testing.T) {
	for _, hasFollowed := range []bool{true, false} {
		t.Run(fmt.Sprint("followed=", hasFollowed), func(t *testing.T) {
			withBroker(t, func(t *testing.T, b *testBroker) {
				b.apply(topicSetting("local.retention.bytes", "-1"))
				builder := batch.NewBuilder(batch.None)
				for range 5 {
					builder.Append(1000, nil, make([]byte, 10))
				}
				assert.Must(b.partition.Append(assert.Must(builder.Bytes()), -1, replica.AppendOptions{ExpectedEpoch: replica.NoEpoch}))
				b.addSegment(5, 10)
				b.settle()

				pointer := *b.partition.Tiered()
				pointer.Start = 32
				img, delta, err := b.image.Load().With([]meta.Record{meta.PointerRecord{Topic: testTopicID, Pointer: pointer}})
				assert.NoError(t, err)
				assert.NoError(t, b.table.Apply(delta))
				b.image.Store(img) // The service is not told, so it raises the log's start only in its next round.
				if hasFollowed {
					assert.NoError(t, b.partition.FollowTieredStart())
				}

				file := assert.Must(b.disk.OpenRW("/data/t-0/" + segment.FileName(30, segment.LogSuffix)))
				assert.Must(file.WriteAt(make([]byte, 200), 0))
				assert.NoError(t, file.Close())
				log := b.partition.Log()
				if _, err := log.ReadRechecked(32, 40, 1, true); err == nil {
					t.Fatal("the damage is not found")
				}
				b.table.Registered(1)
				b.settle()

				damage := b.partition.Damage()
				assert.Equal(t, "the open, lost and repaired ranges", fmt.Sprint(damage.Open, damage.Lost, damage.Repaired), "[] [] 1")
			})
		})
	}
}
