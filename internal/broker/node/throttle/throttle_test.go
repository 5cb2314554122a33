// SPDX-License-Identifier: Apache-2.0

package throttle

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// TestBudget: over any time no more passes than the rate allows, but for one
// request at its end.
func TestBudget(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	var b budget
	passed, began := 0, now
	for range 500 {
		if wait := b.spend(0, 1000, now); wait > 0 {
			if wait > time.Second {
				t.Fatalf("sent away for %v", wait)
			}
			now = now.Add(wait)
			continue
		}
		b.spend(700, 1000, now)
		passed += 700
	}
	if allowed := int(now.Sub(began).Seconds()*1000) + 700; passed > allowed || passed < allowed-1400 {
		t.Errorf("%d bytes in %v at 1000 B/s", passed, now.Sub(began))
	}
	b.spend(1<<30, 1, now)
	now = now.Add(time.Second)
	b.spend(0, 1<<40, now)
	if b.spend(0, 1<<40, now) > 0 {
		t.Error("a rate that was raised does not count")
	}
}

func TestListedFollowersInSyncCountButAreNotDelayed(t *testing.T) {
	t.Parallel()
	const listedInSync, otherInSync, copied = 0, 1, 2
	id := meta.UUID{1}
	records := []meta.Record{meta.TopicRecord{Name: "t", ID: id}}
	for index, isr := range [][]int32{listedInSync: {1, 2}, otherInSync: {1, 2}, copied: {1}} {
		p := meta.Partition{Replicas: []int32{1, 2}, Dirs: make([]meta.UUID, 2), ISR: isr, Leader: 1}
		records = append(records, meta.PartitionRecord{Topic: id, Index: int32(index), Partition: p})
	}
	topic := meta.Resource{Type: meta.TopicResource, Name: "t"}
	records = append(records, meta.ConfigRecord{Resource: topic, Key: setFollowerThrottled, Value: new("0:2, 02:002")})
	img, _, err := meta.Empty().With(records)
	assert.NoError(t, err)

	settings := &config.Broker{NodeID: 2, Replica: config.Replica{FollowerRate: 1}}
	c := &copyThrottle{settings: func() *config.Broker { return settings }, image: func() *meta.Image { return img }}
	assert.Equal(t, "the wait of a replica that is not listed", c.copy("t", otherInSync, 1<<20), 0)
	assert.Equal(t, "the wait of the copy after that", c.copy("t", copied, 0), 0)
	assert.Equal(t, "the wait of a listed replica in sync", c.copy("t", listedInSync, 1<<20), 0)
	assert.Equal(t, "the wait of the copy after that", c.copy("t", copied, 0), time.Second)
}
