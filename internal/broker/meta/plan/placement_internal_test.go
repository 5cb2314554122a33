// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/internaltopic"
)

func TestStartingBrokersArePreferredForCoordinators(t *testing.T) {
	t.Parallel()
	img := meta.Empty()
	for id := range int32(3) {
		img = with(t, img, meta.BrokerRecord{Broker: meta.Broker{ID: id, Fenced: id > 0}})
	}

	for name, want := range map[string][3]int{internaltopic.Offsets: {17, 17, 17}, internaltopic.Transactions: {17, 17, 17}, "t": {51}} {
		partitions, err := newTopicPartitions(img, new(topic(name, 51, 3)), env())
		if err != nil {
			t.Fatal(err)
		}
		var preferred [3]int
		for _, p := range partitions {
			preferred[p.Replicas[0]]++
			if p.Leader != 0 {
				t.Errorf("%s: leader = %d, want the only broker in service", name, p.Leader)
			}
		}
		if preferred != want {
			t.Errorf("%s: preferred leaders by broker = %v, want %v", name, preferred, want)
		}
	}
}
