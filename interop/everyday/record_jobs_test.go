//go:build interop

// SPDX-License-Identifier: Apache-2.0

package everyday

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
)

// recordJobs read, write and copy records in the ways that once misled their users.
var recordJobs = []job{
	{name: "copy a grown topic", do: copyGrownTopic, follows: in("copying-topics.md#Change the number of partitions")},
	{name: "copy a compressed topic", do: copyCompressedTopic, follows: in("copying-topics.md#Copy a topic")},
	{name: "look without committing", do: lookWithoutCommitting, follows: in(sending + "Read as a group")},
	{name: "send and find long keys", do: useLongKeys, follows: in(sending + "Numbers and binary data")},
	{name: "filter by header", do: filterByHeader, consults: in(choosing)},
	{name: "read Protobuf with a file", do: readProtobuf, follows: in(sending + "Protobuf without a registry")},
	{
		name: "edit and copy records with a schema", do: editRecordsWithSchema,
		follows: in(sending + "Avro, Protobuf and JSON Schema"), consults: in("copying-topics.md#Copy a topic"),
	},
}

func copyGrownTopic(o *operator) {
	events := o.name("events")
	o.create(events, 12, nil)
	o.produce(events, slices.Concat(aged(time.Hour, numbered("old", 120, 5)), numbered("new", 120, 12)))

	o.run("topic copy").prints("copied 240 records").says("merged by timestamp")
	histories := map[string]string{}
	for _, r := range o.read(events + "-3") {
		histories[r.Key] += r.Value
	}
	for i := range 120 {
		assert.Equal(o.t, fmt.Sprint("the values of key ", i), histories[fmt.Sprint("k", i)], fmt.Sprint("old", i, "new", i))
	}
}

// The records take 5 MB without compression, so the inherited limit would delete most of them.
func copyCompressedTopic(o *operator) {
	customers := o.name("customers")
	o.create(customers, 1, settings{"retention.bytes": "1048576", "segment.bytes": "1048576"})
	records := slices.Repeat([]record{{Value: fmt.Sprintf("%05000d", 0)}}, 1000)
	assert.Equal(o.t, "the producer's errors", len(o.tryToProduce(customers, records, settings{"compression.type": "zstd"}).Errors), 0)

	o.run("topic copy").omits("warning")
	assert.Equal(o.t, "the copy", o.read(o.name("clients")), o.read(customers))
}

func lookWithoutCommitting(o *operator) {
	orders, billing := o.name("orders"), o.name("billing")
	o.create(orders, 1, nil)
	o.produce(orders, numbered("v", 20, 1))
	o.commit(billing, orders, 2)

	assert.Equal(o.t, "the group's next records", o.run("enable.auto.commit").lines(), []string{"v2", "v3", "v4", "v5", "v6"})
	o.wantOffsets(billing, orders, 2)
}

func useLongKeys(o *operator) {
	o.create(o.name("orders"), 1, nil)
	o.run("gregor produce")
	stored := o.read(o.name("orders"))[0]
	assert.Equal(o.t, "the key", stored.Key, "\x00\x00\x00\x00\x00\x00\x00\x2a")
	assert.Equal(o.t, "the value", stored.Value, "\x40\x04\x00\x00\x00\x00\x00\x00")
	assert.Equal(o.t, "the value that was found", o.run("gregor consume").lines(), []string{"2.5"})
}

func filterByHeader(o *operator) {
	o.create(o.name("orders"), 1, nil)
	o.produce(o.name("orders"), []record{{Value: "wanted", Header: "t77"}, {Value: "t77", Header: "t8"}})
	o.run("--filter", "apples", "header=t77").omits("wanted").says("To search a header")
	assert.Equal(o.t, "the matches", o.run("--filter", "apples", `'headers["header"] == "t77"'`).lines(), []string{"wanted"})
}

func readProtobuf(o *operator) {
	const file = `syntax = "proto3"; message Item { string name = 1; } message Order { int32 quantity = 1; Item item = 2; }`
	assert.NoError(o.t, os.WriteFile(filepath.Join(o.dir, "order.proto"), []byte(file), 0o600))
	o.create(o.name("orders"), 1, nil)
	o.produce(o.name("orders"), []record{{Value: "\x08\x2a\x12\x05\x0a\x03tea"}})

	assert.Equal(o.t, "the decoded values", o.run("--proto").lines(), []string{`{"quantity":42,"item":{"name":"tea"}}`})
	o.refused("--proto", "--message Order", "").says("Item, Order")
}

func editRecordsWithSchema(o *operator) {
	const file = `{"type":"record","name":"Order","fields":[{"name":"quantity","type":"int"}]}`
	assert.NoError(o.t, os.WriteFile(filepath.Join(o.dir, "order.avsc"), []byte(file), 0o600))
	export := "export SCHEMA_REGISTRY_URL=" + registrytest.Start(o.t) + "; "
	for _, commands := range [][]string{o.commands, o.untyped} {
		for i := range commands {
			commands[i] = export + commands[i]
		}
	}
	o.create(o.name("orders"), 1, nil)

	o.run("schema register")
	o.run("--encode").omits("warning")
	o.run("--reencode").omits("warning")
	o.wantRecords(o.name("orders"), []record{{Value: "\x00\x00\x00\x00\x01\x54"}, {Value: "\x00\x00\x00\x00\x01\x56"}})
	assert.Equal(o.t, "the decoded values", o.run("--filter").lines(), []string{`{"quantity":42}`, `{"quantity":43}`})
	o.run("--reencode", "--reencode", "--encode").says("valueDecoded were ignored")

	o.refused("topic copy", "customers", "-c gregor.value.schema.check=id orders").says("schema register " + o.name("clients") + "-value")
	o.wantPartitions(o.name("clients"), 0)
	unencoded := strings.ReplaceAll(o.find("--encode", "--encode", ""), "'", `'\''`)
	o.repeat("script -qec '"+unencoded+"' /dev/null", "sent as plain JSON") // The hint needs a terminal.
}
