// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// This file has the rows and the scene for the peers of the services. service_peers_test.go has the kinds of peers.

// serviceRows has a row for each kind and manner, and one with all kinds for each manner. Each row has all healthy clients.
//
// The rows with all kinds have 512 MiB. The services together may hold about half of the limit without a loan. In 256 MiB the node
// then stays alive, but its resident size reaches the limit, which fails a row that runs without a cgroup.
func serviceRows() []peerRow {
	var all []peerRow
	add := func(name string, kinds []peerKind, m manner, limit int64) {
		name = fmt.Sprint(m, "-", name)
		all = append(all, peerRow{
			name: name, kinds: kinds, manners: []manner{m}, short: name == "stalled-sinks", clients: serviceKinds(1),
			scene: func(t *testing.T, program string) *scene { return newServiceScene(t, program, limit) },
		})
	}

	for _, m := range []manner{slow, stalled, idle} {
		add("peers-of-all-services", serviceKinds(4), m, 512*mib)
		for _, kind := range serviceKinds(1) {
			if kind.count[m] > 0 {
				add(kind.name, []peerKind{kind}, m, 256*mib)
			}
		}
	}
	return all
}

const (
	// backlogTopic has batches as librdkafka makes them by default. Decoded, each takes 3 MB.
	backlogTopic                   = "clicks"
	backlogBatches, backlogRecords = 8, 10_000
	// quietTopic never gets a record.
	quietTopic = "quiet"
	// blockedTopic has too few replicas in sync to be written. It is also the copy of backlogTopic for the alias "blocked".
	blockedTopic = "blocked." + backlogTopic
	// largeSchemas of schemaBytes each are in the registry.
	largeSchemas, schemaBytes = 6, 800_000
)

// newServiceScene returns one node with all services.
func newServiceScene(t *testing.T, program string, limit int64) *scene {
	s := &scene{t: t, leader: newNode(t, 1, limit), ids: map[string][16]byte{}}
	s.leader.program = program
	s.leader.set("offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1", "broker.session.timeout.ms=60000",
		"gregor.events.logs.topic="+dumpTopic.name, "gregor.events.requests.per.second=0")
	s.leader.start()

	c := assert.Must(dial(s.leader.broker))
	defer c.Close()
	own := []string{"pageviews", "for-sink", "for-mirror", "copy.for-mirror", "for-consumer", "for-follower", "from-source", "searched"}
	for _, name := range append(own, backlogTopic, quietTopic, dumpTopic.name) {
		s.create(c, topicPlan{name: name, partitions: 1, replicas: []int32{1}})
	}
	for range backlogBatches {
		assert.Must(c.produce(backlogTopic, 0, clicks(backlogRecords, "")))
	}
	assert.Must(c.produce("searched", 0, clicks(markedRecords, "")))
	for i := range largeSchemas {
		url := fmt.Sprint(s.leader.registry, "/subjects/large", i, "/versions")
		assert.Must(call(t.Context(), http.MethodPost, url, schemaOf(i, schemaBytes)))
	}

	// The second broker stays only until it has a replica of blockedTopic. So the internal topics are on the first.
	second := newNode(t, 2, 256*mib)
	second.program, second.withoutServices = program, true
	second.set("process.roles=broker", "listeners=PLAINTEXT://"+second.broker, "controller.quorum.voters=1@"+s.leader.controller)
	second.start()
	s.create(c, topicPlan{name: blockedTopic, partitions: 1, replicas: []int32{1, 2}})
	second.stop()
	return s
}

// clicks returns a compressed batch of records with 90 bytes each. The last record also has the mark.
func clicks(records int, mark string) []byte {
	b := batch.NewBuilder(batch.LZ4)
	for i := range records {
		value := fmt.Appendf(nil, `{"id":%d,"page":"/shop/items/shoes","agent":"Mozilla/5.0","country":"NL","ok":true}`, i)
		if i == records-1 {
			value = fmt.Appendf(nil, `{"mark":%q}`, mark)
		}
		b.Append(now(), nil, value)
	}
	return assert.Must(b.Bytes())
}

// schemaOf returns the body that registers an Avro schema of about that size.
func schemaOf(number, bytes int) string {
	schema := fmt.Sprintf(`{"type":"record","name":"R%d","doc":%q,"fields":[]}`, number, strings.Repeat("x", bytes))
	return string(assert.Must(json.Marshal(map[string]string{"schema": schema})))
}

// connector creates a connector, whose records are text unless config has other converters.
func (s *scene) connector(ctx context.Context, name string, config map[string]string) error {
	const text = "org.apache.kafka.connect.storage.StringConverter"
	all := map[string]string{"key.converter": text, "value.converter": text}
	maps.Copy(all, config)
	url, body := s.leader.connect+"/connectors/"+name+"/config", string(assert.Must(json.Marshal(all)))
	for {
		_, err := call(ctx, http.MethodPut, url, body)
		if err == nil || !strings.Contains(err.Error(), "status 409") || !pause(ctx, time.Second) { // Connect is rebalancing.
			return err
		}
	}
}
