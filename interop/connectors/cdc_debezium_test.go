//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/connect/sql"
	"gregor/internal/service/connect/task"
	"gregor/internal/service/connect/transform"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// debezium is Kafka's worker with Debezium's connector.
type debezium struct {
	*testing.T
	url, broker, registry string
}

const debeziumOffsets = "debezium-offsets"

// TestDebezium runs Debezium beside postgres-cdc.
func TestDebezium(t *testing.T) {
	if os.Getenv("INTEROP_DEBEZIUM") == "" {
		t.Skip("it needs Debezium, which INTEROP_DEBEZIUM installs")
	}
	broker := fixture.StartGregor(t, "offsets.topic.num.partitions=1", "gregor.durable=false")
	address := fixture.FreeAddr(t)
	settings := map[string]string{
		"bootstrap.servers": broker.Addr, "listeners": "http://" + address, "group.id": "debezium", "plugin.discovery": "service_load",
		"offset.flush.interval.ms": "200", "offset.storage.partitions": "1", "status.storage.partitions": "1",
		"key.converter": cdcJSON, "value.converter": cdcJSON,
	}
	for _, topic := range []string{"offset", "config", "status"} {
		settings[topic+".storage.topic"], settings[topic+".storage.replication.factor"] = "debezium-"+topic+"s", "1"
	}
	classPath := []string{fixture.Cache("java", "libs", "*"), fixture.Cache("debezium", "libs", "*"), fixture.Cache("debezium")}
	java := fixture.JavaWith(strings.Join(classPath, ":"))
	file := fixture.NewFolder(t).Properties("worker", settings)
	fixture.Launch(t, "debezium", append(java, "-Duser.timezone=UTC", "org.apache.kafka.connect.cli.ConnectDistributed", file))
	for name, test := range map[string]func(debezium){"properties": debeziumProperties, "records": debeziumRecords,
		"takeover": debeziumTakeover} {
		t.Run(name, func(t *testing.T) {
			test(debezium{T: t, url: "http://" + address, broker: broker.Addr, registry: registrytest.Start(t)})
		})
	}
}

const cdcJSON = "org.apache.kafka.connect.json.JsonConverter"

// ask repeats a request until the worker accepts it.
func (d debezium) ask(method, path string, body, into any) {
	d.Helper()
	text, err := json.Marshal(body)
	fixture.Check(d.T, err)
	if body == nil {
		text = nil
	}
	await.Until(d.T, method+" "+path, func() (bool, string) {
		request, err := http.NewRequest(method, d.url+path, bytes.NewReader(text))
		fixture.Check(d.T, err)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false, err.Error()
		}
		defer response.Body.Close()
		answer, _ := io.ReadAll(response.Body)
		if response.StatusCode == http.StatusBadRequest {
			d.Fatalf("%s %s: %s", method, path, answer)
		}
		return response.StatusCode/100 == 2 && (into == nil || json.Unmarshal(answer, into) == nil), string(answer)
	})
}

// stop returns when the connector's last offset is stored.
func (d debezium) stop(name string) {
	d.ask("PUT", "/connectors/"+name+"/stop", nil, nil)
	await.Until(d.T, "the stop of "+name, func() (bool, string) {
		var status struct {
			Connector struct{ State string }
			Tasks     []struct{ State string }
		}
		d.ask("GET", "/connectors/"+name+"/status", nil, &status)
		return status.Connector.State == "STOPPED" && len(status.Tasks) == 0, fmt.Sprint(status)
	})
}

// debeziumProperties asks the jars for their properties. The tests of the packages say what becomes of each.
func debeziumProperties(d debezium) {
	plugins := map[string]connect.Plugin{cdcPlugin().Classes[0].Connector: cdcPlugin()}
	for _, p := range transform.Plugins() {
		if strings.HasPrefix(p.Name, "io.debezium.") {
			plugins[p.Name] = p
		}
	}
	if len(plugins) != 5 {
		d.Errorf("%d plugins, want the connector and four transforms", len(plugins))
	}
	for class, p := range plugins {
		var definitions []struct{ Name string }
		d.ask("GET", "/connector-plugins/"+class+"/config", nil, &definitions)
		common := 0
		for _, definition := range definitions {
			known := slices.ContainsFunc(p.Settings, func(s connect.Setting) bool {
				prefix, wildcard := strings.CutSuffix(s.Name, "*")
				return s.Name == definition.Name || (wildcard && s.Name != "database.*" && strings.HasPrefix(definition.Name, prefix))
			})
			if known {
				common++
			} else if !isWorkerProperty(definition.Name) {
				d.Errorf("%s has the property %s, which is unknown here", class, definition.Name)
			}
		}
		if common < 5 {
			d.Errorf("%s lists %d known properties, want more", class, common)
		}
	}
}

func isWorkerProperty(name string) bool {
	return strings.HasSuffix(name, ".plugin.version") ||
		slices.ContainsFunc(task.CommonSettings(false), func(s connect.Setting) bool { return s.Name == name })
}

// debeziumTakeover passes one slot back and forth. Both read the worker's topic of offsets.
func debeziumTakeover(d debezium) {
	const rows, topic = 6000, "shop.public.items"
	s := cdcStart(d.T, cdcDebian(d.T))
	s.sql("CREATE TABLE items (id int PRIMARY KEY, n int NOT NULL DEFAULT 0)")
	s.copyRows("items", 1, rows)
	config := s.config("name=shop", "value.converter="+cdcJSON, "value.converter.schemas.enable=false", "key.converter="+cdcJSON)
	h := connecttest.New(d.T, d.broker, sql.Plugins()...)
	h.Worker["offset.storage.topic"] = debeziumOffsets
	count := func() int { return len(h.Records(topic)) }
	wantIDs := func(stage string, from, first, last int) {
		d.Helper()
		h.Await(stage, func() bool {
			changes := cdcChanges(d.T, h.Values(topic))
			return len(changes) > from && changes[len(changes)-1].After.ID == last
		})
		for i, c := range cdcChanges(d.T, h.Values(topic))[from:] {
			if c.After.ID != first+i {
				d.Fatalf("%s: record %d has the id %d, want %d", stage, from+i, c.After.ID, first+i)
			}
		}
	}
	// Debezium sends one record at a time, so that it can be stopped in the middle.
	slow := maps.Clone(config)
	maps.Copy(slow, connect.Config{
		"max.batch.size": "5", "max.queue.size": "10", "poll.interval.ms": "10", "lsn.flush.mode": "connector",
		"producer.override.batch.size": "0", "producer.override.buffer.memory": "20000",
	})
	stopInside := func(stage string, from, total int) int {
		d.Helper()
		h.Await(stage, func() bool { return count() > from+1 })
		d.stop("shop")
		n := count()
		if n >= from+total {
			d.Fatalf("%s: Debezium has sent all %d rows, want it stopped before", stage, total)
		}
		return n
	}

	d.ask("PUT", "/connectors/shop/config", slow, nil)
	sent := stopInside("Debezium's snapshot", 0, rows)
	ours := h.Start(config)
	wantIDs("the snapshot, taken again", sent, 1, rows)
	base := count()
	s.sql(fmt.Sprint("INSERT INTO items VALUES (", rows+1, ")"))
	wantIDs("a change behind it", base, rows+1, rows+1)
	ours.Stop()

	s.copyRows("items", rows+2, 2*rows)
	d.ask("PUT", "/connectors/shop/resume", nil, nil)
	stopInside("a COPY, given back at a commit", base+1, rows-1)
	ours = h.Start(config)
	wantIDs("the COPY, taken over inside", base, rows+1, 2*rows)
	ours.Stop()

	s.sql(fmt.Sprint("INSERT INTO items VALUES (", 2*rows+1, ")"))
	d.ask("PUT", "/connectors/shop/resume", nil, nil)
	wantIDs("one insert by Debezium", base, rows+1, 2*rows+1)
	d.stop("shop")
	s.sql(fmt.Sprint("INSERT INTO items VALUES (", 2*rows+2, ")"))
	ours = h.Start(config)
	wantIDs("taken over at a commit", base, rows+1, 2*rows+2)
	ours.Stop()
	debeziumResumesInside(d, s, h, 2*rows+3)
}

// debeziumResumesInside gives the slot back inside a COPY. Without a worker, the task stops after a chosen record.
func debeziumResumesInside(d debezium, s cdcServer, h *connecttest.Harness, first int) {
	const topic = "shop.public.items"
	last, before := first+2000, len(h.Records(topic))
	s.copyRows("items", first, last)
	c := s.newTask().start("snapshot.mode=no_data")
	c.readUntil(func() bool { return len(c.pending) > 700 })
	next := int(cdcAfter(c.pending[len(c.pending)-1]).Get("id").(int32)) + 1
	c.stop()
	offsets := map[string]any{"offsets": []any{map[string]any{"partition": map[string]any{"server": "shop"}, "offset": c.stored()}}}
	d.ask("PATCH", "/connectors/shop/offsets", offsets, nil)
	d.ask("PUT", "/connectors/shop/resume", nil, nil)
	var changes []cdcChange
	h.Await("the rest of the COPY", func() bool {
		changes = cdcChanges(d.T, h.Values(topic)[before:])
		return len(changes) > 0 && changes[len(changes)-1].After.ID == last
	})
	d.stop("shop")
	if got := changes[0].After.ID; got != next || len(changes) != last-next+1 {
		d.Errorf("given back inside a COPY, Debezium sends %d rows from %d, want all from %d; offset %v", len(changes), got, next, c.stored())
	}
}
