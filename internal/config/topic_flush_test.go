// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"testing"

	"gregor/internal/testing/assert"
)

func TestAnAllButOneTopicInheritsNoUnsafeDefault(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, "gregor.durable=false\nunclean.leader.election.enable=true\n", Options{})
	padded := fmt.Sprintf(" %s ", FlushAllButOne)
	for value, isAllButOne := range map[string]bool{FlushAll: false, FlushAllButOne: true, padded: true} {
		own := map[string]string{TopicFlushReplicas: value}
		assert.NoError(t, s.Broker().ValidateTopic(own))
		topic := s.Broker().Topic("t", own)
		assert.Equal(t, "AllButOne with "+value, topic.AllButOne, isAllButOne)
		assert.Equal(t, "Durable with "+value, topic.Durable, isAllButOne)

		for _, d := range s.DescribeTopic(own) {
			if fixed := FixedByAllButOne(d.Name); fixed != "" {
				assert.Equal(t, d.Name+" is fixed with "+value, d.Value == fixed, isAllButOne)
			}
		}
	}

	err := s.Broker().ValidateTopic(map[string]string{TopicFlushReplicas: "majority"})
	assert.Result(t, "an unknown value", "", err, "error: all, all-but-one")
}
