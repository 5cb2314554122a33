// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
)

// A collector that looks only at changes has the same snapshots as one that counts everything each time.
func TestChangesGiveTheSameAsRecounting(t *testing.T) {
	random, topics := rand.New(rand.NewPCG(1, 0)), make([]*activity.Topic, 20)
	var l layout
	for i := range topics {
		l.topics = append(l.topics, &topicLayout{name: fmt.Sprintf("t%02d", i), partitions: []*Assignment{{}}})
	}
	var both [2]*collector
	for i := range both {
		b := &broker{mirror: activity.NewMirror()}
		b.Disks = make([]diagnose.Disk, 2)
		both[i] = &collector{last: &Snapshot{}, layout: layout{topics: slices.Clone(l.topics)}, brokers: []*broker{b}}
	}
	for round := range int64(300) {
		for range random.IntN(4) {
			i := random.IntN(len(topics))
			topics[i] = nil
			if random.IntN(8) > 0 {
				replica := activity.Replica{Dir: int16(random.IntN(2)), End: round, Size: random.Int64N(50)}
				topics[i] = &activity.Topic{Name: l.topics[i].name, BytesRead: round, Replicas: []activity.Replica{replica}}
			}
		}
		report := new(activity.Report)
		for _, topic := range topics {
			if topic != nil {
				report.AddTopic(topic)
			}
		}
		both[1].brokers[0].contents, both[1].layout.topics[0] = nil, new(*l.topics[0]) // it takes this for another layout
		for _, c := range both {
			page, _ := report.Page(activity.Request{Checksums: c.brokers[0].mirror.Checksums()}, nil)
			if _, _, err := c.brokers[0].mirror.Apply(page); err != nil {
				t.Fatal(err)
			}
			// In every seventh round the poll fails after the report.
			if round%7 > 0 {
				s := &Snapshot{At: time.Unix(2*round, 0)}
				c.buildBrokers(s)
				c.buildTopics(s)
				c.last = s
			}
		}
		if !reflect.DeepEqual(both[0].last, both[1].last) {
			t.Fatalf("round %d:\n%+v\n%+v", round, both[0].last, both[1].last)
		}
	}
}
