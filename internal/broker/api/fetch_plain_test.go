// SPDX-License-Identifier: Apache-2.0

package api

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestOnlyTheFetchesOfKafkaGoArePlain(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*fetchState){
		"kafka-go":           func(*fetchState) {},
		"an older version":   func(s *fetchState) { s.request.version = 4 },
		"a newer version":    func(s *fetchState) { s.request.version = 11 },
		"a session":          func(s *fetchState) { s.request.sessionEpoch = initialEpoch },
		"several partitions": func(s *fetchState) { s.partitions = append(s.partitions, s.partitions[0]) },
		"no partitions":      func(s *fetchState) { s.partitions = nil },
		"two limits":         func(s *fetchState) { s.request.maxBytes++ },
	} {
		s := &fetchState{partitions: []fetchPartition{{maxBytes: 1000}}}
		s.request = fetchRequest{version: 10, sessionEpoch: finalEpoch, maxBytes: 1000}
		change(s)
		assert.Equal(t, name, s.isOfKafkaGo(), name == "kafka-go")
	}
}
