// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/connect/iceberg/internal/table"
	"gregor/internal/testing/assert"
)

// These tests run the sink on a worker's runtime, against a broker.

type cluster struct {
	*connecttest.Harness
	t         *testing.T
	broker    *brokertest.Broker
	warehouse string
}

func newCluster(t *testing.T) *cluster {
	t.Parallel()
	b := brokertest.Start(t)
	return &cluster{Harness: connecttest.New(t, b.Addr(), Plugins()...), t: t, broker: b, warehouse: t.TempDir()}
}

func (c *cluster) config(settings string) connect.Config {
	return configOf("connector.class=iceberg-sink commit.interval.ms=1 "+settings).With("warehouse", c.warehouse)
}

func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	cl := assert.Must(kgo.NewClient(append(opts, kgo.SeedBrokers(c.broker.Addr()))...))
	c.t.Cleanup(cl.Close)
	return cl
}

// send produces "KEY=VALUE", or a tombstone for "KEY".
func (c *cluster) send(cl *kgo.Client, topic string, lines ...string) {
	for _, line := range lines {
		key, value, hasValue := strings.Cut(line, "=")
		r := &kgo.Record{Topic: topic, Key: []byte(key)}
		if hasValue {
			r.Value = []byte(value)
		}
		assert.NoError(c.t, cl.ProduceSync(c.t.Context(), r).FirstErr())
	}
}

func (c *cluster) awaitRows(topic, want string) {
	c.t.Helper()
	c.Await("the rows "+want, func() bool { return rowsOf(c.t, c.warehouse, topic) == want })
}

func (c *cluster) awaitFailure(connector *connecttest.Connector, want string) {
	c.t.Helper()
	c.Await("a failure with "+want, func() bool { return strings.Contains(fmt.Sprint(connector.Err()), want) })
	connector.Stop()
}

func (c *cluster) trim(topic string, start int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, start, -1)
	assert.NoError(c.t, assert.Must(kadm.NewClient(c.client()).DeleteRecords(c.t.Context(), offsets)).Error())
}

func TestEachRecordIsAppendedOnceUnderKills(t *testing.T) {
	c := newCluster(t)
	c.KillAtEveryCall(func(name string) connecttest.Round {
		topic := strings.ReplaceAll(name, ".", "_")
		c.Produce(topic, "a", "b", "c")
		return connecttest.Round{
			Config: c.config("topics=" + topic),
			Done:   func() bool { return strings.HasSuffix(rowsOf(t, c.warehouse, topic), "c") },
			Check:  func() { assert.Equal(t, name+": rows", rowsOf(t, c.warehouse, topic), "a b c") },
		}
	})
}

func TestTasksShareTopicsOrPartitions(t *testing.T) {
	c := newCluster(t)
	cl := c.client()
	for _, topic := range []string{"up1", "up2", "log"} {
		c.broker.Topic(topic, 4)
		c.send(cl, topic, "a=1", "b=2", "c=3", "d=4", "a=5")
	}
	upserting := c.Start(c.config("name=upserts mode=upsert tasks.max=2 topics.regex=up."))
	appending := c.Start(c.config("name=appends tasks.max=2 topics=log"))

	c.awaitRows("log", "1 2 3 4 5")
	c.send(cl, "up2", "b", "c=6")
	c.awaitRows("up1", "2:b 3:c 4:d 5:a")
	c.awaitRows("up2", "4:d 5:a 6:c")
	assert.NoError(t, upserting.Err())
	assert.NoError(t, appending.Err())
}

func TestDeletedMarkersAreNoGapButDeletedRecordsAre(t *testing.T) {
	c := newCluster(t)
	c.broker.Topic("t", 1)
	producer := c.client(kgo.TransactionalID("p"))
	for line, end := range map[string]kgo.TransactionEndTry{"k=kept": kgo.TryCommit, "k=aborted": kgo.TryAbort} {
		assert.NoError(t, producer.BeginTransaction())
		c.send(producer, "t", line)
		assert.NoError(t, producer.EndTransaction(t.Context(), end))
	}

	config := c.config("name=sink topics=t")
	connector := c.Start(config)
	c.Await("the offset behind the markers", func() bool {
		l := assert.Must(openLake(config, connect.Access{}))
		loaded, err := l.catalog.Load(t.Context(), tableName(assert.Must(Plugins()[0].Configure(config)), "t"))
		return err == nil && assert.Must(table.ProgressOf(loaded.Metadata)).Offsets[0] == 4
	})
	connector.Stop()

	c.trim("t", 4)
	connector = c.Start(config)
	c.Produce("t", "later")
	c.awaitRows("t", "kept later")
	connector.Stop()
	assert.NoError(t, connector.Err())

	c.Produce("t", "lost", "last")
	c.trim("t", 6)
	c.awaitFailure(c.Start(config), "offsets 5 to 5 of t-0 were deleted")

	assert.Must(kadm.NewClient(c.client()).DeleteTopic(t.Context(), "t"))
	c.broker.Topic("t", 1)
	c.send(c.client(), "t", strings.Fields("k=a k=b k=c k=d k=e k=f k=g")...) // The harness's client knows only the old topic.
	c.awaitFailure(c.Start(config), "created again")
	assert.Equal(t, "rows", rowsOf(t, c.warehouse, "t"), "kept later")
}

func TestBadRecordBecomesADeadLetter(t *testing.T) {
	c := newCluster(t)
	c.Produce("t", `{"n":1}`, `{"n":"two"}`, `{"n":3}`)
	config := c.config("name=sink topics=t table.layout=1 value.converter=JsonConverter value.converter.schemas.enable=false")
	c.awaitFailure(c.Start(config), "offset 1 of t-0 failed")
	assert.Equal(t, "rows before the bad record", rowsOf(t, c.warehouse, "t"), "1")

	c.Start(config.With("errors.tolerance", "all").With("errors.deadletterqueue.topic.name", "bad"))
	c.awaitRows("t", "1 3")
	assert.Equal(t, "dead letters", c.Values("bad"), []string{`{"n":"two"}`})
}

func TestAGrownTopicStopsAnUpsertingTask(t *testing.T) {
	c := newCluster(t)
	cl := c.client()
	c.broker.Topic("t", 1)
	c.send(cl, "t", "a=1")
	connector := c.Start(c.config("name=sink mode=upsert topics=t"))
	c.awaitRows("t", "1:a")

	assert.NoError(t, assert.Must(kadm.NewClient(cl).UpdatePartitions(t.Context(), 2, "t")).Error())
	c.send(cl, "t", "b=2")
	c.awaitFailure(connector, "t had 1 and has 2")
	assert.Equal(t, "rows", rowsOf(t, c.warehouse, "t"), "1:a")
}

func TestBinaryKeysDoNotShareARow(t *testing.T) {
	c := newCluster(t)
	c.broker.Topic("t", 1)
	c.send(c.client(), "t", "\x80=1", "\x81=2")
	c.awaitFailure(c.Start(c.config("name=text mode=upsert topics=t")), "key.converter=ByteArrayConverter")

	c.Start(c.config("name=bytes mode=upsert topics=t key.converter=ByteArrayConverter"))
	c.awaitRows("t", "1:\x80 2:\x81")
}
