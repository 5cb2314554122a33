// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
)

// BenchmarkAssign assigns 10,000 stateful tasks with a standby each to 1,000 new threads in 250 processes.
func BenchmarkAssign(b *testing.B) {
	g := New(&Config{}, meta.Empty, "app")
	g.topology = newTopology(&record.StreamsTopology{
		Subtopologies: []record.Subtopology{{SubtopologyID: "0", StateChangelogTopics: make([]kmsg.TopicInfo, 1)}},
	})
	for i := range 1000 {
		g.replace(strconv.Itoa(i)).ProcessID = strconv.Itoa(i / 4)
	}
	s := &step{Group: g, set: Settings{Standbys: 1}}
	for b.Loop() {
		s.assign(&layout{tasks: map[string]int32{"0": 10_000}})
	}
}
