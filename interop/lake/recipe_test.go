//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localpostgres"
	"gregor/interop/fixture"
)

// recipe returns a connector of the guide's page on copying a database. Tests change only its names, addresses and intervals.
func recipe(t *testing.T, name string) settings {
	page := assert.Must(os.ReadFile("../../docs/guide/connect/copy-database.md"))
	_, rest, found := strings.Cut(string(page), "```properties\nname="+name+"\n")
	if !found {
		t.Fatalf("the guide has no connector %s", name)
	}

	block, _, _ := strings.Cut(rest, "```")
	s := settings{}
	for line := range strings.Lines(block) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		s[key] = value
	}
	return s
}

func (d database) source() settings {
	return recipe(d.t, "shop").with(settings{
		"database.hostname": "127.0.0.1", "database.port": d.port, "database.user": localpostgres.User,
		"database.dbname": d.name, "topic.prefix": d.name, "slot.name": d.name, "status.update.interval.ms": "200",
	})
}

// sink writes the table that d.tableName returns for the same suffix.
func (d database) sink(p place, suffix string) settings {
	s := recipe(d.t, "lake")
	delete(s, "warehouse")
	return s.with(p.settings, settings{
		"topics.regex": strings.Replace(s["topics.regex"], "shop", d.name, 1), "table.namespace": "shop",
		"table.name.format": "${topic}" + suffix, "commit.interval.ms": "200",
		"gregor.restart.backoff.ms": "100", "gregor.restart.backoff.max.ms": "1000",
	})
}

func (d database) tableName(suffix string) string { return d.name + "_public_customers" + suffix }

// compact returns when a topic with one partition has no tombstone and no key twice. The topic then has its own settings again.
// Tombstones go only in a later pass of the cleaner, which needs new records, and addRows causes some.
func compact(t *testing.T, broker *fixture.Server, topic string, addRows func()) {
	admin := kadm.NewClient(fixture.Connect(t, broker.Addr))
	set := func(name, value string) {
		fixture.Check(t, assert.Must(admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, topic))[0].Err)
	}
	set("delete.retention.ms", "0")
	defer set("delete.retention.ms", recipe(t, "shop")["topic.creation.default.delete.retention.ms"])
	set("max.compaction.lag.ms", "1")
	defer set("max.compaction.lag.ms", "9223372036854775807")

	await.Until(t, "the compaction of "+topic, func() (bool, string) {
		addRows()
		time.Sleep(readPause)

		end := assert.Must(admin.ListEndOffsets(t.Context(), topic))[topic][0].Offset
		consumer := assert.Must(kgo.NewClient(kgo.SeedBrokers(broker.Addr), kgo.ConsumeTopics(topic), kgo.KeepControlRecords()))
		defer consumer.Close()
		ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
		defer cancel()

		seen := map[string]bool{}
		for next := int64(0); next < end && ctx.Err() == nil; {
			for _, r := range consumer.PollFetches(ctx).Records() {
				if !r.Attrs.IsControl() && (r.Value == nil || seen[string(r.Key)]) {
					return false, fmt.Sprintf("offset %d of %d is a tombstone or repeats a key", r.Offset, end)
				}
				seen[string(r.Key)], next = true, r.Offset+1
			}
		}
		return ctx.Err() == nil, "the last record does not arrive"
	})
}
