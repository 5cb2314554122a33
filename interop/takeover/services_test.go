//go:build interop

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// storeSchema writes the record that Confluent's registry writes for a new version.
func storeSchema(c *cluster, id int, schema string) {
	client := fixture.Connect(c.t, c.seeds(), kgo.UnknownTopicRetries(100))
	assert.Must(kadm.NewClient(client).CreateTopic(c.t.Context(), 1, -1, map[string]*string{"cleanup.policy": new("compact")}, "_schemas"))
	fixture.Check(c.t, client.ProduceSync(c.t.Context(), &kgo.Record{
		Topic: "_schemas",
		Key:   []byte(`{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}`),
		Value: fmt.Appendf(nil, `{"subject":"orders-value","version":1,"id":%d,"schema":%q,"deleted":false}`, id, schema),
	}).FirstErr())
}

func wantSchema(c *cluster, url string, id int, schema string) {
	registry := assert.Must(sr.NewClient(sr.URLs(url)))
	var stored sr.SubjectSchema
	fixture.Check(c.t, await.Success(patience, func() (err error) {
		stored, err = registry.SchemaByVersion(c.t.Context(), "orders-value", 1)
		return err
	}))
	assert.Equal(c.t, "the schema", fmt.Sprint(stored.ID, stored.Schema.Schema), fmt.Sprint(id, schema))

	added := assert.Must(registry.CreateSchema(c.t.Context(), "refunds-value", sr.Schema{Schema: `"string"`}))
	assert.Equal(c.t, "the id of the next schema", added.ID, id+1)
}

// fileConnector is a Connect cluster whose exactly-once source follows a file.
type fileConnector struct {
	*fixture.Folder
	rest, worker, lines string
}

func newFileConnector(c *cluster) *fileConnector {
	f := &fileConnector{Folder: fixture.NewFolder(c.t), rest: "http://" + fixture.FreeAddr(c.t)}
	const converter = "org.apache.kafka.connect.storage.StringConverter"
	settings := map[string]string{
		"bootstrap.servers": c.seeds(), "group.id": "connect", "listeners": f.rest, "plugin.discovery": "service_load",
		"key.converter": converter, "value.converter": converter, "exactly.once.source.support": "enabled",
		"offset.storage.partitions": "2", "status.storage.partitions": "1",
	}
	for _, kind := range []string{"config", "offset", "status"} {
		settings[kind+".storage.topic"], settings[kind+".storage.replication.factor"] = "connect-"+kind, "1"
	}
	f.worker = f.Properties("worker", settings)
	f.Write("source.txt", "")
	return f
}

func (f *fileConnector) create(worker *fixture.Program) {
	f.Write("connector.properties", "name=lines\nconnector.class=org.apache.kafka.connect.file.FileStreamSourceConnector\n"+
		"topic=lines\nfile="+f.File("source.txt")+"\n")
	await.Until(f.T, "the connector is created", func() (bool, string) {
		r := fixture.Tool(f.T, "", fixture.Cache("gregor"), "connect", "create", "--url", f.rest, f.File("connector.properties"))
		return r.Status == 0, r.Errs + worker.Stderr.String()
	})
}

// appendLines waits until the topic has each line of the file once.
func (f *fileConnector) appendLines(c *cluster, prefix string) {
	var added strings.Builder
	for i := range 50 {
		fmt.Fprintln(&added, prefix, i)
	}
	file := assert.Must(os.OpenFile(f.File("source.txt"), os.O_WRONLY|os.O_APPEND, 0))
	assert.Must(file.WriteString(added.String()))
	fixture.Check(f.T, file.Close())
	f.lines += added.String()

	consumer := fixture.Connect(f.T, c.seeds(), kgo.ConsumeTopics("lines"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	var read strings.Builder
	await.Until(f.T, "the topic has the last line", func() (bool, string) {
		ctx, cancel := context.WithTimeout(f.T.Context(), time.Second)
		defer cancel()
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { fmt.Fprintf(&read, "%s\n", r.Value) })
		return strings.HasSuffix(read.String(), prefix+" 49\n"), read.String()
	})
	wantText(f.T, "the lines", read.String(), f.lines)
}

func TestTheRegistryAndConnectContinue(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	const schemaID, schema = 41, `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`
	c := newCluster(t, source{release: "3.9", roles: []string{combined}})
	c.startKafka()
	storeSchema(c, schemaID, schema)
	f := newFileConnector(c)
	assert.Must(kadm.NewClient(fixture.Connect(t, c.seeds())).CreateTopic(t.Context(), 1, -1, nil, "lines"))
	java := fixture.JavaWith(fixture.Cache("java-workers", "libs", "*") + ":" + fixture.Cache("java", "libs", "*"))
	worker := fixture.Launch(t, "Kafka's worker", append(java, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"org.apache.kafka.connect.cli.ConnectDistributed", f.worker))
	f.create(worker)
	f.appendLines(c, "before")
	_ = worker.Stop(patience) // A JVM's status tells of the signal.
	c.stop()

	c.startGregor()
	registry := fixture.FreeAddr(t)
	fixture.Serve(t, registry, fixture.Cache("gregor"), "registry", "--config", f.Properties("registry",
		map[string]string{"listeners": "http://" + registry, "kafkastore.bootstrap.servers": c.seeds()}))
	wantSchema(c, "http://"+registry, schemaID, schema)
	fixture.Launch(t, "Gregor's worker", []string{fixture.Cache("gregor"), "connect-distributed", f.worker})
	f.appendLines(c, "after")
}
