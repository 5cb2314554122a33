//go:build interop

// SPDX-License-Identifier: Apache-2.0

package everyday

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// serverWithServices is a cluster of one node, with the schema "order-value" and the connector "lines".
// The jobs of this file damage services and switch profiles, so they do not use the shared cluster.
type serverWithServices struct{ broker, registry, worker string }

func (o *operator) startServerWithServices(registry, worker string) serverWithServices {
	s := serverWithServices{assert.Must(freeport.Addr()), "http://" + registry, "http://" + worker}
	dir, input := o.t.TempDir(), filepath.Join(o.t.TempDir(), "lines.txt")
	assert.NoError(o.t, os.WriteFile(input, []byte("one\n"), 0o600))

	cmd := exec.Command(fixture.Cache("gregor"), "server", "--data-dir", filepath.Join(dir, "data"), "--with", "registry,connect",
		"-o", "listeners=PLAINTEXT://"+s.broker, "-o", "registry.listeners="+s.registry, "-o", "connect.listeners="+s.worker,
		"-o", "gregor.http.listener=none", "-o", "group.initial.rebalance.delay.ms=0")
	server := assert.Must(process.StartWithLog(cmd, filepath.Join(dir, "log")))
	o.t.Cleanup(server.Kill)
	await.Until(o.t, "the start of the services", func() (bool, string) {
		log := string(assert.Must(os.ReadFile(filepath.Join(dir, "log"))))
		if server.Ended() {
			o.t.Fatalf("the server has ended:\n%s", log)
		}
		return matches(log, row("connect %s", s.worker)), log
	})

	o.succeeds(`echo '"long"' | gregor schema register order-value - -r ` + s.registry)
	o.succeeds("gregor connect create lines connector.class=file-source topic=lines offsets.storage.topic=places file=" + input +
		" --url " + s.worker)
	return s
}

func (o *operator) succeeds(command string) outcome {
	o.t.Helper()
	r := o.try(command)
	if r.failure != nil {
		o.t.Fatal(r)
	}
	return r
}

func (o *operator) fails(command string) outcome {
	o.t.Helper()
	r := o.try(command)
	if r.failure == nil {
		o.t.Fatalf("%v\nwant a refusal", r)
	}
	return r
}

func tidyUpBesideServices(o *operator) {
	s := o.startServerWithServices(assert.Must(freeport.Addr()), assert.Must(freeport.Addr()))
	there := "export KAFKA_BROKERS=" + s.broker + "; "
	o.succeeds(there + "gregor topic create legacy; gregor topic create shop-totals-changelog")
	o.succeeds(there + "gregor topic create state-of-a-stopped-service -c cleanup.policy=compact")
	o.repeat(there+"gregor topic list", "^places ")

	unused := o.repeat(there+o.find("jq"), row("legacy"), row("lines")).lines()
	assert.Equal(o.t, "the topics that the recipe offers", unused, []string{"legacy", "lines"})
	for _, topic := range []string{"_schemas", "connect-configs", "connect-offsets", "connect-status", "places"} {
		o.fails(there+o.find("topic delete", "orders", "legacy "+topic)).says("running as group", "--force")
		o.fails(there+"gregor topic grow -p 60 "+topic).says("running as group", "--force")
	}
	o.succeeds(there + o.find("topic delete", "orders", "legacy"))
	o.succeeds("gregor schema list -r " + s.registry).prints("order-value")
}

// reachServicesOfProfile needs the services' default ports for its local server.
func reachServicesOfProfile(o *operator) {
	local := o.startServerWithServices("127.0.0.1:8081", "127.0.0.1:8083")
	prod := o.startServerWithServices(assert.Must(freeport.Addr()), assert.Must(freeport.Addr()))
	own := "unset SCHEMA_REGISTRY_URL KAFKA_CONNECT_URL; export KAFKA_PROFILE_DIR=$PWD/profiles; "

	o.succeeds(own + "gregor login local --no-tls -b " + local.broker + "; gregor login prod --no-tls -b " + prod.broker)
	for _, change := range []string{
		"connect delete lines --profile prod", "connect pause lines", "connect replay lines --execute",
		"schema delete order-value", `schema register new-value - <<<'"int"'`,
	} {
		o.fails(own + "gregor " + change).says("nothing was changed, because .* belongs to another cluster than profile prod")
	}
	o.succeeds(own + "gregor connect status").says("warning: .* another cluster")
	o.succeeds(own + "gregor schema list").says("warning: .* another cluster").omits("new-value")
	o.succeeds(own + "gregor connect pause lines --profile local").omits("warning")

	login := o.find("gregor login", "prod.example:9092 --user alice --ca ca.pem", prod.broker+" --no-tls",
		"https://prod.example:8081", prod.registry, "https://prod.example:8083", prod.worker)
	o.succeeds(own + login).omits("warning")
	o.succeeds(own + "gregor connect delete lines; gregor schema delete order-value").omits("warning")
	list := own + o.find("connect status") + "; " + o.find("schema list")
	o.succeeds(list).omits("lines|order-value")
	o.succeeds(strings.ReplaceAll(list, "prod", "local")).prints("lines", "order-value")
}
