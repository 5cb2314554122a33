// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/testing/assert"
)

func TestRestoringAnAllButOneTopic(t *testing.T) {
	t.Parallel()
	type settings = map[string]string
	const flush, minISR = "gregor.flush.replicas", "min.insync.replicas"
	kept := settings{flush: "all-but-one", minISR: "2"}
	dropped := settings{minISR: "2", "gregor.durable": "true", "unclean.leader.election.enable": "false"}
	point := &Point{
		Defaults: meta.Settings{{Key: "gregor.durable", Value: "false"}, {Key: minISR, Value: "2"}},
		Topics: []Topic{
			{Name: "t", Replicas: 3, Settings: meta.Settings{{Key: flush, Value: "all-but-one"}}, Partitions: make([]Partition, 1)},
		},
	}

	for _, c := range []struct {
		name        string
		brokers     int32
		asked, want settings
		note        string
	}{
		{"a like cluster", 3, nil, kept, ""},
		{"a single node", 1, nil, dropped, "at least 3 replicas"},
		{"the user's choice", 1, settings{flush: "all-but-one"}, kept, ""},
		{"the choice of all", 3, settings{flush: "all", "gregor.durable": "true"}, settings{minISR: "2", "gregor.durable": "true"}, ""},
	} {
		var records []meta.Record
		for id := range c.brokers {
			records = append(records, meta.BrokerRecord{Broker: meta.Broker{ID: id}})
		}
		img, _, err := meta.Empty().With(records)
		assert.NoError(t, err)
		defaults := settings{"gregor.durable": "true", minISR: "1"}
		target := Target{Image: img, Defaults: defaults, Retention: func(string, settings) int64 { return -1 }}

		plan, topics, err := Restore(point, backupapi.Selection{Topic: "t", Configs: c.asked}, target)
		assert.NoError(t, err)
		assert.Equal(t, c.name+": settings", topics[0].Settings, c.want)
		_, note, hasNote := strings.Cut(strings.Join(plan.Notes, " "), "gets gregor.flush.replicas=all")
		assert.Equal(t, c.name+": note", hasNote && strings.Contains(note, c.note), c.note != "")
	}
}
