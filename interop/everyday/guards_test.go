//go:build interop

// SPDX-License-Identifier: Apache-2.0

package everyday

import (
	"os"
	"path/filepath"
	"slices"

	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

const (
	registering = "schema-registry.md#"
	exporting   = "offsets.md#Export and import offsets"
)

// guardedJobs are jobs in which a small mistake could look like success.
var guardedJobs = []job{
	{name: "try a deletion first", do: tryDeletion, follows: in("command-line.md#Dry runs")},
	{
		name: "balance during maintenance", do: balanceDuringMaintenance, alone: true,
		consults: in(maintaining, "cluster.md#End the maintenance", "scaling.md#Change the replication factor"),
	},
	{name: "import a share group", do: importShareGroup, consults: in(exporting)},
	{name: "name a dead-letter topic", do: nameDeadLetterTopic, alone: true, consults: in("share-groups.md#Dead-letter records")},
	{name: "check and restore a schema", do: checkAndRestoreSchema, follows: in("schema-registry.md#Commands"), consults: in(registering)},
	{
		name: "restart and reset connectors", do: restartAndResetConnectors,
		follows: in("connect/README.md#Commands"), consults: in("connect/README.md#A first connector"),
	},
}

func tryDeletion(o *operator) {
	orders, group := o.name("orders"), o.name("old-billing")
	o.create(orders, 1, nil)
	o.commit(group, orders, 0)

	o.run("--dry-run").prints("would delete " + group)
	o.run("--execute", "--execute", "--execute=false").prints("would delete")
	o.refused("--execute", "--execute", "--execute --dry-run")
	o.wantOffsets(group, orders, 0)

	o.run("--execute")
	awaitEqual(o.t, "the group exists", func() bool { return slices.Contains(o.groups(), group) }, false)
}

func balanceDuringMaintenance(o *operator) {
	o.run("--drain 3 --leaders")
	o.createOn(o.name("orders"), []int{1}, []int{1}, []int{2}, []int{2})
	o.repeat(o.find("--replicas 3"), "warning: broker 3 is in maintenance")
	o.run("--replicas 3 --execute", "--replicas 3", "").prints("nothing to do")
	o.run("--replicas 3 --execute", "3", "2").omits("maintenance")
	o.wantReplicas(o.name("orders"), 1, 2)

	o.run("--undrain")
	o.run("--replicas 3 --execute") // Later jobs may stop a broker.
}

func importShareGroup(o *operator) {
	orders := o.name("orders")
	o.create(orders, 1, nil)
	o.produce(orders, numbered("v", 3, 1))
	o.run("--file", "--file offsets.json", "--share --topic orders --to 2")

	o.run("--json")
	o.run("--file", "billing", "billing-v2").says("created as a share group")
	o.repeat("gregor consume "+orders+" --share -n 1 -g "+o.name("billing")+"-v2", "^v2$")
}

func nameDeadLetterTopic(o *operator) {
	const doctor = "gregor doctor --all || true" // Only the finding on dead letters matters here.
	o.run("config set", "dlq.jobs", "jobs.dlq").says(`warning: .* must begin with "dlq\."`)
	o.repeat(doctor, `^warning +dead letters +Topic jobs\.dlq`)
	o.run("config set").says("warning: .* does not exist")

	o.run("topic create")
	o.wantReplicas("dlq.jobs", 1, 2, 3)
	o.run("config set").omits("warning")
	o.try(doctor).prints("^ok ").omits("dead letters")
}

// useOwnService directs the job's commands to a node of its own that runs a service, because the guide's cluster runs none.
func (o *operator) useOwnService(service, variable string) {
	address := "http://" + fixture.FreeAddr(o.t)
	node := fixture.StartGregor(o.t, service+".enable=true", service+".listeners="+address, "connect.offset.flush.interval.ms=200")
	own := *o.cluster
	own.Env = append(slices.Clone(own.Env), "KAFKA_PROFILE_DIR="+o.t.TempDir(), "KAFKA_BROKERS="+node.Addr, variable+"="+address)
	o.cluster, o.suffix = &own, ""
}

func checkAndRestoreSchema(o *operator) {
	o.useOwnService("registry", "SCHEMA_REGISTRY_URL")
	o.repeat("gregor schema list")
	o.run("echo ")
	o.run("register orders-value order.avsc").prints("version 1 has id 1")

	o.run("schema check").prints("^compatible").omits("warning")
	o.run("echo ", `"int"`, `"boolean"`)
	o.refused("schema check").prints("not compatible")
	o.refused("schema check", "orders-value", "orders").says("Did you mean orders-value").omits("^compatible")
	o.run("echo ", `"int"`, `"Amount"`)
	o.refused("register orders-value order.avsc").says("--reference")

	o.run("schema delete")
	o.run("schema list").prints(row("orders-value 1 1 AVRO deleted"))
	o.run("schema get").prints("version 2 has id 1")
}

func restartAndResetConnectors(o *operator) {
	o.useOwnService("connect", "KAFKA_CONNECT_URL")
	o.watch("connect status", "no connectors")
	o.run("printf")
	o.run("create lines")
	o.run("create copy", "out.txt", "later/out.txt")
	o.repeat("! gregor connect status", row("copy task 0 FAILED"))

	// The task also restarts by itself, and may be running for a moment, so the command is repeated.
	o.watch("restart --failed", "^restarting copy").omits("lines")
	assert.NoError(o.t, os.Mkdir(filepath.Join(o.dir, "later"), 0o700))
	o.run("restart --failed")
	o.repeat("cat later/out.txt", `\Aone\ntwo\n\z`)

	o.watch("connect offsets", `in\.txt.*"position":8`)
	o.refused("reset-offsets").says("gregor connect stop lines")
	o.run("connect stop")
	o.run("reset-offsets")
	o.run("connect offsets").prints("no committed offsets")
	o.run("connect resume")
	o.repeat("cat later/out.txt", `\Aone\ntwo\none\ntwo\n\z`)
	o.run("connect delete")
}
