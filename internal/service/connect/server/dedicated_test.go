// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/service/connect/server"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/process"
)

// dedicated returns a process with one flow, whose connector has some tasks.
func (c *cluster) dedicated(tasks int, log *process.Output, settings ...string) server.Dedicated {
	worker := c.config(settings...).Properties
	delete(worker, "listeners")
	connector := map[string]string{"name": "n", "connector.class": "numbers", "topic": "out", "tasks.max": fmt.Sprint(tasks)}
	return server.Dedicated{Log: slog.New(slog.NewTextHandler(log, nil)), Flows: []server.Flow{
		{Source: "a b", Target: "c", Worker: worker, Connectors: []map[string]string{connector}, Plugins: c.plugins()},
	}}
}

func (c *cluster) runDedicated(d server.Dedicated) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := d.Run(ctx); err != nil {
			c.t.Error(err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	c.t.Cleanup(stop)
	return stop
}

func (c *cluster) freeURL() string {
	addr, err := freeport.Addr()
	if err != nil {
		c.t.Fatal(err)
	}
	return "http://" + addr
}

// With exactly-once the follower's tasks need the leader, for a round of fencing.
func TestDedicatedProcessesShareAFlow(t *testing.T) {
	c := newCluster(t)
	c.limit.Store(1)
	var log process.Output
	start := func(tasks int) (url string, stop func()) {
		d := c.dedicated(tasks, &log, "exactly.once.source.support=enabled")
		d.Listener = map[string]string{"listeners": c.freeURL()}
		stop = c.runDedicated(d)
		await.Match(t, log.String, d.Listener["listeners"])
		api{t: t, url: d.Listener["listeners"]}.await("/a%20b/c/health", `^200`)
		return d.Listener["listeners"], stop
	}
	_, stopFirst := start(1)
	c.awaitOutput(1)
	second, _ := start(4)
	third, _ := start(4)
	stopFirst()
	c.awaitOutput(4)
	for _, url := range []string{second, third} {
		a := api{t: t, url: url}
		a.await("/metrics", `source_record_write_total\{connector="n",flow="a b->c",task="\d"\} \d`)
		a.await("/a%20b/c/connectors/n/config", `^404`)
		a.await("/connectors", `^404`)
	}
}

func TestDedicatedProcessExplainsWhyItCannotStart(t *testing.T) {
	c := newCluster(t)
	var log process.Output
	nowhere := strings.TrimPrefix(c.freeURL(), "http://")
	unreachable := c.dedicated(1, &log, "bootstrap.servers="+nowhere)
	unreachable.Flows[0].Advice = "Advice"
	c.runDedicated(unreachable)
	await.Match(t, log.String, `in cluster c: .*`+nowhere+`.*check that the cluster runs.*Advice`)

	secured := brokertest.Start(t, brokertest.Secure())
	trust := secured.Services().Settings().Broker().TLS("SASL_SSL").TrustStore.Certificates.Reveal()
	for want, d := range map[string]server.Dedicated{
		"a b->c: cluster c: Invalid value TLS": c.dedicated(1, &log, "security.protocol=TLS"),
		"a b->c: cluster c refuses the credentials": c.dedicated(1, &log, "bootstrap.servers="+secured.Addr(), "security.protocol=SASL_SSL",
			"ssl.truststore.type=PEM", "ssl.truststore.certificates="+trust, "sasl.mechanism=SCRAM-SHA-512",
			`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="wrong";`),
	} {
		if err := d.Run(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

func TestDedicatedFlowRunsWithoutItsInvalidConnector(t *testing.T) {
	c := newCluster(t)
	c.limit.Store(1)
	var log process.Output
	d := c.dedicated(1, &log)
	d.Listener = map[string]string{"listeners": c.freeURL()}
	invalid := map[string]string{"name": "bad", "connector.class": "numbers", "topic": "out", "tasks.max": "0"}
	d.Flows[0].Connectors = []map[string]string{invalid, d.Flows[0].Connectors[0]}

	c.runDedicated(d)
	c.awaitOutput(1)
	await.Match(t, log.String, `ERROR.*connector=bad.*Invalid value 0 for configuration tasks.max`)
	a := api{t: t, url: d.Listener["listeners"]}
	a.await("/a%20b/c/health", `^500`)
	a.await("/metrics", `gregor_mirror_invalid_connectors\{flow="a b->c"\} 1`)
}
