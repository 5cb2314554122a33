// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/testing/assert"
)

func TestRestoringTopicsWithKeys(t *testing.T) {
	t.Parallel()
	type settings = map[string]string
	const keys = "gregor.keys"
	target := Target{Image: meta.Empty(), Defaults: settings{"retention.ms": "9"}, Retention: func(string, settings) int64 { return -1 }}
	for _, c := range []struct {
		name, stored string
		asked, want  settings // want is nil for a refusal.
	}{
		{"conditional", "conditional", nil, settings{keys: "conditional"}},
		{"indexed", "indexed", nil, settings{keys: "indexed", "retention.ms": "5"}},
		{"given up", "conditional", settings{keys: "none"}, settings{"retention.ms": "-1", "retention.bytes": "-1"}},
		{"made conditional", "indexed", settings{keys: "conditional"}, nil},
	} {
		point := &Point{
			Defaults: meta.Settings{{Key: "retention.ms", Value: "5"}},
			Topics:   []Topic{{Name: "t", Settings: meta.Settings{{Key: keys, Value: c.stored}}, Partitions: make([]Partition, 3)}},
		}
		plan, topics, err := Restore(point, backupapi.Selection{Topic: "t", Configs: c.asked}, target)
		assert.Equal(t, c.name+": refused", err != nil, c.want == nil)
		if err == nil {
			assert.Equal(t, c.name+": settings", topics[0].Settings, c.want)
			assert.Equal(t, c.name+": note", strings.Contains(strings.Join(plan.Notes, ""), "ETags"), c.want[keys] == "conditional")
		}
	}
}
