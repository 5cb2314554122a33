// SPDX-License-Identifier: Apache-2.0

package config

import (
	"math"
	"testing"
)

func TestABrokersFileRemovesNoRecordsOfAProtectedTopic(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, "log.retention.hours=1\nlog.retention.bytes=5\nlog.cleanup.policy=compact,delete", Options{})
	for _, c := range []struct {
		own       map[string]string
		want      [3]int64 // retention.ms, retention.bytes, min.compaction.lag.ms
		described string   // retention.ms
	}{
		{nil, [3]int64{3_600_000, 5, 0}, "3600000"},
		{map[string]string{TopicProtected: "false"}, [3]int64{3_600_000, 5, 0}, "3600000"},
		{map[string]string{TopicProtected: "true"}, [3]int64{-1, -1, math.MaxInt64}, "-1"},
		{map[string]string{TopicProtected: "true", "retention.ms": "7", "cleanup.policy": "compact"}, [3]int64{7, -1, 0}, "7"},
	} {
		topic := s.Broker().Topic("t", c.own)
		if got := [3]int64{topic.RetentionMs, topic.RetentionBytes, topic.MinCompactionLagMs}; got != c.want {
			t.Errorf("%v: limits %v, want %v", c.own, got, c.want)
		}
		for _, d := range s.DescribeTopic(c.own) {
			if d.Name == "retention.ms" && d.Value != c.described {
				t.Errorf("%v: retention.ms is described as %s, want %s", c.own, d.Value, c.described)
			}
		}
	}
}
