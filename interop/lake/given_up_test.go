//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

func (w *worker) gregor(arguments ...string) (string, error) {
	cmd := exec.Command(fixture.Cache("gregor"), arguments...)
	cmd.Env = append(os.Environ(), "KAFKA_PROFILE_DIR=", "KAFKA_CONNECT_URL="+w.url)
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// advice waits until the output of a command names the command that copies customers again.
func (c *recipeCopy) advice(arguments ...string) (advised []string) {
	c.t.Helper()
	pattern := regexp.MustCompile(`(?s)given up public.customers.*?run: gregor (connect set ` + c.name + ` \S+=\w+)`)
	await.Until(c.t, "the advice of gregor "+arguments[0], func() (bool, string) {
		output, _ := c.worker.gregor(arguments...) // The exit status may report the warning.
		if match := pattern.FindStringSubmatch(output); match != nil {
			advised = strings.Fields(match[1])
		}
		return advised != nil, output
	})
	return advised
}

func (c *recipeCopy) runAdvice() {
	c.t.Helper()
	if output, err := c.worker.gregor(c.advice("connect", "status", c.name)...); err != nil {
		c.t.Fatalf("the advised command fails: %v\n%s", err, output)
	}
}

func (c *recipeCopy) wantOrdersToGoOn() {
	c.t.Helper()
	want := c.sql("INSERT INTO orders DEFAULT VALUES; SELECT id FROM orders")
	c.worker.awaitRows(c.t, c.place.table(c.name+"_public_orders"), idAndN[:1], want, c.name)
}

func (c *recipeCopy) hasGivenUpMetric() bool {
	_, metrics := c.worker.call(http.MethodGet, "/metrics", nil)
	return strings.Contains(string(metrics), `gregor_connect_task_table_given_up{connector="`+c.name+`",table="public.customers",task="0"} 1`)
}

const (
	createCustomers = `CREATE TABLE customers (id int PRIMARY KEY, n int, body json); ALTER TABLE customers REPLICA IDENTITY FULL;
		INSERT INTO customers SELECT i, i, '{"b":1,  "a":2}' FROM generate_series(1, 3) i;`
	createOrders = "CREATE TABLE orders (id serial PRIMARY KEY); ALTER TABLE orders REPLICA IDENTITY FULL; INSERT INTO orders DEFAULT VALUES"
)

func TestAMigrationStopsOnlyItsTable(t *testing.T) {
	t.Parallel()
	const alter, update = "ALTER TABLE customers ", "UPDATE customers SET body = '[]';"
	for name, m := range map[string]struct {
		migration, repair string
		needsNewCopy      bool
		worker            []string
	}{
		"jsonb":    {migration: alter + "ALTER body TYPE jsonb"},
		"once":     {migration: alter + "ALTER body TYPE jsonb", worker: []string{"exactly.once.source.support=enabled"}},
		"dropped":  {migration: update + "DROP TABLE customers", repair: createCustomers},
		"keyless":  {migration: "DROP TABLE customers; CREATE TABLE customers (id int)", repair: "DROP TABLE customers;" + createCustomers},
		"identity": {migration: alter + "REPLICA IDENTITY DEFAULT;" + update, repair: alter + "REPLICA IDENTITY FULL;"},
		"retyped":  {migration: alter + "ALTER n TYPE text;" + update, needsNewCopy: true},
		"rekeyed":  {migration: alter + "DROP CONSTRAINT customers_pkey, ADD PRIMARY KEY (id, n);" + update, needsNewCopy: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, broker := &recipeCopy{place: inDirectory(t), database: newDatabase(t, startPostgres(t), name)}, startBroker(t)
			c.worker, c.admin = startWorker(t, broker, "lake", m.worker...), kadm.NewClient(fixture.Connect(t, broker.Addr))
			c.sql(createCustomers + createOrders)
			c.setSource(nil)
			await.True(t, "the topics", func() bool { return assert.Must(c.admin.ListTopics(t.Context())).Has(name + ".public.orders") })
			c.setSink(nil)
			c.wantComplete()

			c.sql(m.migration)
			advised := c.advice("connect", "status", name)
			c.wantOrdersToGoOn()
			c.worker.Kill()
			c.worker.start()
			c.wantOrdersToGoOn()
			assert.Equal(t, "doctor's advice after the crash", c.advice("doctor", "-b", broker.Addr), advised)
			await.True(t, "the metric", c.hasGivenUpMetric)

			c.sql(m.repair + "DELETE FROM customers WHERE id = 1")
			if m.needsNewCopy {
				c.deleteTopicAndCopy()
			} else {
				c.wantStatus(`"gap_reason":"the source has given up public.customers`)
			}
			c.runAdvice()
			await.True(t, "the topic", func() bool { return assert.Must(c.admin.ListTopics(t.Context())).Has(c.topic()) })
			c.setSink(nil)
			c.wantComplete()
			assert.Equal(t, "the metric after the copy", c.hasGivenUpMetric(), false)

			c.sql("DELETE FROM customers WHERE id = 2")
			c.wantEqual()
		})
	}
}

// The TRUNCATE that begins the new copy of customers also removes the rows of orders from their common table.
func TestCopyingATableAgainKeepsTheOthersOfItsTopic(t *testing.T) {
	t.Parallel()
	c := &recipeCopy{place: inDirectory(t), database: newDatabase(t, startPostgres(t), "merged")}
	c.worker = startWorker(t, startBroker(t), "lake")
	c.sql(createCustomers + `CREATE TABLE orders (LIKE customers INCLUDING ALL); ALTER TABLE orders REPLICA IDENTITY FULL;
		INSERT INTO orders VALUES (10, 10)`)
	c.setSource(settings{
		"transforms": "merge", "transforms.merge.type": "RegexRouter",
		"transforms.merge.regex": `merged\.public\..*`, "transforms.merge.replacement": c.topic(),
	})
	c.setSink(nil)
	const both = "SELECT id, n FROM customers UNION ALL SELECT id, n FROM orders"
	c.wantRows(both, idAndN...)

	c.sql("ALTER TABLE customers ALTER body TYPE jsonb")
	c.advice("connect", "status", c.name)
	c.sql("DELETE FROM customers WHERE id = 1")
	c.runAdvice()
	c.wantRows(both, idAndN...)
}
