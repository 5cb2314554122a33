// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
	"gregor/internal/testing/assert"
)

func TestAMirrorGetsAllButOneWhereItCan(t *testing.T) {
	t.Parallel()
	selector := assert.Must(NewSelector(&meta.Link{Topics: []string{"a"}}, servicetopic.List{}))
	source := SourceSettings{Values: map[string]SourceValue{config.TopicFlushReplicas: {"all-but-one", true}, minISR: {Text: "2"}}}
	for _, c := range []struct {
		name               string
		brokers            int
		differences, notes int
	}{
		{"a like cluster", 3, 0, 1},
		{"a single node", 1, 2, 2},
	} {
		s := &Survey{
			Cluster: &Cluster{Topics: map[string]*SourceTopic{"a": {Replicas: 3}}}, Topics: Topics{New: []string{"a"}},
			Settings: map[string]SourceSettings{"a": source}, Brokers: c.brokers,
		}
		p := s.Preview(selector, func(string) (string, bool) { return "1", true })
		found := []int{len(p.Problems), len(p.Settings), len(p.Notes)}
		assert.Equal(t, c.name+": problems, differences and notes", found, []int{0, c.differences, c.notes})
	}

	own := meta.Settings{{Key: config.TopicFlushReplicas, Value: "all-but-one"}}
	assert.Equal(t, "a mirror with the setting has lost it", source.HasLostAllButOne(own), false)
	assert.Equal(t, "a mirror without the setting has lost it", source.HasLostAllButOne(nil), true)
	changes, _ := CopySettings(config.Topics, SourceSettings{}, own)
	assert.Equal(t, "later changes of the setting", len(changes), 0)
	changes, _ = CopySettings(config.Topics, source, nil)
	assert.Equal(t, "changes of an existing mirror whose source gets the setting", len(changes), 0)
}
