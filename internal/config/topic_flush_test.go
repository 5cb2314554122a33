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

// A tool may write everything that it has read back, or into a new topic.
func TestAFormerAllButOneTopicIsDescribedByValidSettings(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, "gregor.durable=false\nunclean.leader.election.enable=true\n", Options{})
	for source, own := range map[int8]map[string]string{SourceDefault: nil, SourceTopic: {TopicFlushReplicas: FlushAll}} {
		read := map[string]string{}
		for _, d := range s.DescribeEverAllButOne(own) {
			if !d.Null {
				read[d.Name] = d.Value
			}
			if d.Name == TopicFlushReplicas {
				assert.Equal(t, "the source", d.Source, source)
				assert.Equal(t, "the last synonym", d.Synonyms[len(d.Synonyms)-1].Name, FormerFlushReplicas)
			}
		}

		got := []string{read[TopicFlushReplicas], read["gregor.durable"], read["unclean.leader.election.enable"]}
		assert.Equal(t, "the values", got, []string{FlushAll, "true", "false"})
		assert.NoError(t, s.Broker().ValidateTopic(read))
		assert.NoError(t, ValidateEverAllButOne("t", read))
	}

	on := map[string]string{TopicFlushReplicas: FlushAllButOne}
	assert.Equal(t, "a topic that still has the setting", s.DescribeEverAllButOne(on), s.DescribeTopic(on))
}
