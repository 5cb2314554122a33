//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// recipeCopy is the guide's source and sink for the table customers of one database.
type recipeCopy struct {
	database
	worker *worker
	admin  *kadm.Client
	place  place
	// suffix is that of the table that the sink writes.
	suffix string
}

func (c *recipeCopy) sinkName() string { return c.name + "-lake" }

func (c *recipeCopy) setSource(s settings) { c.worker.apply(c.t, c.name, c.source().with(s)) }
func (c *recipeCopy) setSink(s settings) {
	c.worker.apply(c.t, c.sinkName(), c.sink(c.place, c.suffix).with(s))
}

// restartSource returns when no task has the earlier settings.
func (c *recipeCopy) restartSource(s settings) {
	c.control(http.MethodPut, "stop")
	await.True(c.t, "the source to stop", func() bool { return len(c.worker.tasks(c.name)) == 0 })
	c.setSource(s)
	c.control(http.MethodPut, "resume")
}

// wantRows compares the copy with a query. It does not mind a failure, which a remedy may not have ended yet.
func (c *recipeCopy) wantRows(query string, columns ...column) {
	c.t.Helper()
	c.worker.awaitRows(c.t, c.place.table(c.tableName(c.suffix)), columns, c.sql(query))
}

func (c *recipeCopy) wantEqual() {
	c.t.Helper()
	all := c.content()
	c.worker.awaitRows(c.t, c.place.table(c.tableName(c.suffix)), all.columns, all.rows)
}

// wantStatus waits for a text in the sink's progress.
func (c *recipeCopy) wantStatus(text string) {
	c.t.Helper()
	await.Until(c.t, "a status with "+text, func() (bool, string) {
		progress := c.progress()
		return strings.Contains(progress, text), progress
	})
}

func (c *recipeCopy) wantComplete() {
	c.t.Helper()
	c.wantEqual()
	await.Until(c.t, "a complete table", func() (bool, string) {
		progress := c.progress()
		return isComplete(progress), progress
	})
}

func isComplete(progress string) bool {
	hasNote := strings.Contains(progress, "_tables\":\"") || strings.Contains(progress, "source_unconfirmed")
	return strings.Contains(progress, `"pending_age_ms":0`) && !hasNote
}

func (c *recipeCopy) progress() string { return c.status(c.sinkName()) }

// status returns the JSON of a connector's tasks.
func (c *recipeCopy) status(name string) string {
	var all []struct {
		Name  string
		Tasks json.RawMessage
	}
	_, answer := c.worker.call(http.MethodGet, "/gregor/status", nil)
	json.Unmarshal(answer, &all) // There is no status at first.
	for _, connector := range all {
		if connector.Name == name {
			return string(connector.Tasks)
		}
	}
	return ""
}

// control repeats a request about the source until the worker accepts it.
func (c *recipeCopy) control(method, resource string) {
	await.Until(c.t, method+" "+resource, func() (bool, string) {
		status, answer := c.worker.call(method, "/connectors/"+c.name+"/"+resource, nil)
		return status/100 == 2, string(answer)
	})
}

func (c *recipeCopy) takeOffTheLists() {
	c.setSource(settings{"table.include.list": "public.none"})
	end := *c.sql("SELECT pg_logical_emit_message(false, 'test', '')")[0][0]
	await.True(c.t, "the source to catch up", func() bool {
		return len(c.sql("SELECT FROM pg_replication_slots WHERE slot_name = '"+c.name+"' AND confirmed_flush_lsn >= '"+end+"'")) > 0
	})
	await.True(c.t, "the source to forget the table", func() bool {
		status, offsets := c.worker.call(http.MethodGet, "/connectors/"+c.name+"/offsets", nil)
		return status == http.StatusOK && !strings.Contains(string(offsets), `"public.customers"`)
	})
}

// copyAnew follows the steps of the source's errors.
func (c *recipeCopy) copyAnew() {
	c.takeOffTheLists()
	c.deleteTopicAndCopy()
	c.setSource(nil)
	c.setSink(nil)
}

func (c *recipeCopy) deleteTopicAndCopy() {
	c.worker.remove(c.sinkName())
	await.True(c.t, "the sink to stop", func() bool {
		name := "connect-" + c.sinkName()
		return len(assert.Must(c.admin.DescribeGroups(c.t.Context(), name))[name].Members) == 0
	})
	assert.Must(c.admin.DeleteTopic(c.t.Context(), c.topic()))
	fixture.Check(c.t, os.RemoveAll(filepath.FromSlash(c.place.table(c.tableName(c.suffix)).Location)))
}

var idAndN = []column{{Name: "id", Type: "int"}, {Name: "n", Type: "int"}}

var recipeCases = map[string]func(*recipeCopy){
	"wider": func(c *recipeCopy) {
		c.sql("ALTER TABLE customers ALTER id TYPE bigint, ALTER price TYPE numeric(12,2), ALTER at TYPE timestamp")
		c.sql("INSERT INTO customers VALUES (5000000000, 4, 1234567890.12, NULL, '2024-02-29 12:00:00.123456'); DELETE FROM customers WHERE id = 1")
		c.wantComplete()

		c.sql("ALTER TABLE customers ALTER id TYPE bigint USING id + 100")
		c.wantComplete()
	},
	"follow": func(c *recipeCopy) {
		c.setSource(settings{"gregor.exact.copy.truncate": "stop", "gregor.exact.copy.on.failure": "stop_task"})
		await.True(c.t, "a failure of the source", func() bool {
			c.sql("ALTER TABLE customers ALTER id TYPE bigint USING id + 10") // The task with the earlier settings follows it.
			time.Sleep(readPause)
			return strings.Contains(c.worker.failure(c.name), "set gregor.exact.copy.truncate=follow")
		})
		c.setSource(nil)
		c.wantComplete()
	},
	"generated": func(c *recipeCopy) {
		c.sql("ALTER TABLE customers ADD twice int GENERATED ALWAYS AS (2 * n) STORED; UPDATE customers SET n = 7")
		c.wantStatus("leave it out with column.exclude.list")
		c.setSource(settings{"column.exclude.list": "public.customers.twice"})
		c.runAdvice()
		c.sql("UPDATE customers SET n = 8")
		c.wantRows("SELECT id, n FROM customers", idAndN...)
	},
	"slot": func(c *recipeCopy) {
		c.control(http.MethodPut, "stop")
		c.wantStatus("the source connector " + c.name + " is stopped")
		await.True(c.t, "an idle slot", func() bool {
			return c.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = 'slot' AND NOT active") != nil
		})
		c.sql("DELETE FROM customers WHERE id = 1")
		c.control(http.MethodPut, "resume")
		c.worker.wantFailure(c.t, "stop the connector, reset its offsets, and delete its slot, its topics and the copies", c.name)

		c.control(http.MethodPut, "stop")
		c.control(http.MethodDelete, "offsets")
		c.deleteTopicAndCopy()
		c.control(http.MethodPut, "resume")
		c.setSink(nil)
		c.wantComplete()
	},
	"reset": func(c *recipeCopy) {
		c.control(http.MethodPut, "stop")
		await.True(c.t, "an idle slot", func() bool {
			return c.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = 'reset' AND NOT active") != nil
		})
		c.sql("DELETE FROM customers WHERE id = 1")
		c.control(http.MethodDelete, "offsets")
		c.control(http.MethodPut, "resume")
		c.wantStatus("has records of an earlier copy")
		c.copyAnew()
		c.wantComplete()
	},
	"kept": func(c *recipeCopy) {
		c.restartSource(settings{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "skipped"})
		c.sql("UPDATE customers SET price = 'NaN' WHERE id = 1; DELETE FROM customers WHERE id = 1")
		c.wantStatus("the source has skipped a row or a change of public.customers")

		c.control(http.MethodPut, "stop")
		c.control(http.MethodDelete, "offsets")
		c.control(http.MethodPut, "resume")
		c.wantStatus("has records of an earlier copy")
		c.copyAnew()
		c.wantComplete()
	},
	"moved": func(c *recipeCopy) {
		c.control(http.MethodPut, "stop")
		c.wantStatus("the source connector " + c.name + " is stopped")
		c.sql("DELETE FROM customers WHERE id = 1")
		end := *c.sql("SELECT pg_current_wal_lsn() - '0/0'")[0][0]
		moved := []byte(`{"offsets":[{"partition":{"server":"` + c.name + `"},"offset":{"lsn":` + end + `,"lsn_commit":` + end + `}}]}`)
		await.Until(c.t, "altered offsets", func() (bool, string) {
			status, answer := c.worker.call(http.MethodPatch, "/connectors/"+c.name+"/offsets", moved)
			return status == http.StatusOK, string(answer)
		})

		c.control(http.MethodPut, "resume")
		c.wantStatus("may have skipped a row or a change of public.customers")
		c.copyAnew()
		c.wantComplete()
	},
	"unlisted": func(c *recipeCopy) {
		c.takeOffTheLists()
		c.sql("DELETE FROM customers WHERE id = 1")
		c.setSource(nil)
		c.wantStatus("has records of an earlier copy")
	},
	"large": func(c *recipeCopy) {
		c.sql("INSERT INTO customers (id, body) VALUES (9, repeat('some text ', 60000))")
		c.sql("UPDATE customers SET n = 10")
		c.wantComplete()
	},
	"infinity": func(c *recipeCopy) {
		c.setSink(settings{"time.infinity": "fail"})
		c.sql("INSERT INTO customers (id, at) VALUES (9, 'infinity')")
		await.True(c.t, "a failure of the sink", func() bool {
			if c.worker.failure(c.sinkName()) == "" {
				c.sql("UPDATE customers SET n = 1 WHERE id = 9") // The task with the earlier settings may have got the insert.
			}
			return strings.Contains(c.worker.failure(c.sinkName()), "set time.infinity=clamp")
		})

		c.setSink(nil)
		c.sql("UPDATE customers SET at = '-infinity' WHERE id = 1")
		c.wantRows("SELECT id, CASE id WHEN 9 THEN 253402300799999999 WHEN 1 THEN -62135596800000000 END FROM customers",
			idAndN[0], column{Name: "at", Type: "timestamp"})
	},
	"places": func(c *recipeCopy) {
		c.sql("ALTER TABLE customers ALTER price TYPE numeric(12,3); UPDATE customers SET price = 1.234")
		c.worker.wantFailure(c.t, "fill a new table (table.name.format) with decimal.type=string", c.sinkName(), c.name)

		c.suffix = "_text"
		c.setSink(settings{"decimal.type": "string"})
		c.wantRows("SELECT id, price FROM customers", idAndN[0], column{Name: "price", Type: "string"})
	},
	"exclude": func(c *recipeCopy) {
		c.sql("UPDATE customers SET n = 10, price = 'NaN'")
		c.wantStatus("name it in column.exclude.list")

		c.setSource(settings{"column.exclude.list": "public.customers.price"})
		c.runAdvice()
		c.wantRows("SELECT id, n FROM customers", idAndN...)
	},
	"skip": func(c *recipeCopy) {
		c.restartSource(settings{"gregor.exact.copy.on.failure": "stop_task"})
		c.sql("UPDATE customers SET n = 10, price = 'NaN' WHERE id = 1")
		c.worker.wantFailure(c.t, "errors.tolerance=all", c.name)
		c.wantStatus("the source connector " + c.name + " has failed")

		// A task that gives up tables must skip the row all the same.
		c.setSource(settings{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "skipped"})
		c.wantStatus(`"gap_reason":"the source has skipped a row or a change of public.customers"`)

		c.sql("UPDATE customers SET price = 1")
		c.copyAnew()
		c.wantComplete()
	},
	"oversized": func(c *recipeCopy) {
		c.sql("UPDATE customers SET body = repeat('some text ', 150000) WHERE id = 1")
		c.worker.wantFailure(c.t, "max.request.size", c.name)
		c.setSource(settings{"producer.override.max.request.size": "2000000"})
		c.wantComplete()
	},
	"child": func(c *recipeCopy) {
		c.sql("CREATE TABLE young () INHERITS (customers); INSERT INTO young (id) VALUES (9)")
		c.wantStatus(`"gap_reason":"the topic of public.customers lacks the rows of its child tables`)
		c.sql("DROP TABLE young")
		c.wantComplete()
	},
}

// TestTheRecipeIsCompleteOrSaysWhy makes ordinary changes, and runs the remedies that errors advise.
func TestTheRecipeIsCompleteOrSaysWhy(t *testing.T) {
	t.Parallel()
	places := map[string]place{} // A deleted sink may still write, so its directory must outlast the worker.
	for name := range recipeCases {
		places[name] = inDirectory(t)
	}

	server, broker := startPostgres(t), startBroker(t)
	w, admin := startWorker(t, broker, "lake"), kadm.NewClient(fixture.Connect(t, broker.Addr))
	for name, run := range recipeCases {
		t.Run(name, func(t *testing.T) {
			c := &recipeCopy{database: newDatabase(t, server, name), worker: w, admin: admin, place: places[name]}
			c.sql(`CREATE TABLE customers (id serial PRIMARY KEY, n int, price numeric(5,2), body text, at timestamp(3));
				ALTER TABLE customers REPLICA IDENTITY FULL; INSERT INTO customers (n, price) VALUES (1, 1), (2, 2), (3, 3)`)
			c.setSource(nil)
			await.True(t, "the topic", func() bool { return assert.Must(admin.ListTopics(t.Context())).Has(c.topic()) })
			c.setSink(nil)
			c.wantComplete()
			run(c)
		})
	}
}
