// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/service/connect/store"
	"gregor/internal/testing/await"
)

const status = "/connectors/n/status"

func TestWorkersShareTasks(t *testing.T) {
	c := newCluster(t)
	leader := c.start()
	leader.want("PUT /connectors/n/config "+numbersConfig(6), `^201`)
	leader.await(status, tasksOn(leader, 6))
	second := c.start()
	leader.await(status, tasksOn(second, 3))
	third := c.start()
	leader.await(status, tasksOn(third, 2))
	c.awaitCount("opened tasks", c.opened.Load, 6+3+2) // only those that moved

	for i := range 6 { // no, one and two hops
		third.want(fmt.Sprintf("POST /connectors/n/tasks/%d/restart", i), `^204$`)
	}
	c.awaitCount("opened tasks", c.opened.Load, 11+6)
	third.want("DELETE /connectors/n?forward=false", `^409 .*rebalance`)
	third.want(`PUT /admin/loggers/io?scope=cluster {"level":"OFF"}`, `^204$`)
	second.await("/admin/loggers/io", "OFF")
	c.limit.Store(1)
	second.await("/gregor/status", `("position_age_ms":\d+,"records":1,.*){6}`)

	leader.stop()
	third.await(status, tasksOn(second, 3))
	third.await(status, tasksOn(third, 3))
	c.limit.Store(2)
	c.awaitOutput(12)
	if n := c.overlaps.Load(); n > 0 {
		t.Errorf("%d tasks ran on two workers at once", n)
	}
}

func TestExactlyOnceThroughRebalances(t *testing.T) {
	c := newCluster(t)
	const setting = "exactly.once.source.support=enabled"
	first, second := c.start(setting), c.start(setting)
	for _, tasks := range []int{3, 2, 3} {
		c.limit.Add(10)
		second.want("PUT /connectors/n/config "+numbersConfig(tasks), `^20[01]`)
		await.Match(t, func() string { return strings.Join(c.records("connect-configs"), "\n") }, fmt.Sprintf(`tasks-fencing-n {"task-count":%d}(\nsession-key.*)?$`, tasks))
	}
	first.stop()
	c.limit.Add(10)
	second.await("/connectors/n/offsets", `({"n":40}.*){3}`)
	if all := c.records("out"); len(all) != 120 || len(slices.Compact(slices.Sorted(slices.Values(all)))) != 120 {
		t.Errorf("want 120 different records, got %d: %v", len(all), all)
	}
}

func TestFormerWritersAreFenced(t *testing.T) {
	c := newCluster(t)
	topic, err := store.NewTopic("out", []kgo.Opt{kgo.SeedBrokers(c.broker.Addr())}, func([]store.Record) {})
	if err != nil {
		t.Fatal(err)
	}
	defer topic.Close()
	zombies := map[string]*store.ExclusiveWriter{}
	claim := func(id string) {
		if zombies[id], err = topic.Claim(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(zombies[id].Close)
	}
	claim("connect-cluster-connect-cluster")
	a := c.start("exactly.once.source.support=enabled")
	a.want("PUT /connectors/n/config "+numbersConfig(2), `^201`)
	a.await(status, tasksOn(a, 2))
	a.want("PUT /connectors/n/stop", `^204$`)
	c.awaitCount("open tasks", c.open.Load, 0)
	claim("connect-cluster-n-1")
	a.want("PUT /connectors/n/config "+numbersConfig(1), `^200`)
	a.want("PUT /connectors/n/resume", `^202$`)
	c.awaitCount("open tasks", c.open.Load, 1)
	for id, zombie := range zombies {
		if zombie.Append(context.Background(), store.Record{Key: "late"}) == nil {
			t.Errorf("%s can still write", id)
		}
	}
}

func TestRemovedMemberStartsAnew(t *testing.T) {
	c := newCluster(t)
	a := c.start("session.timeout.ms=1000")
	a.want("PUT /connectors/n/config "+numbersConfig(1), `^201`)
	c.awaitCount("open tasks", c.open.Load, 1)
	c.broker.Fail(kmsg.Heartbeat, kerr.UnknownMemberID, 1)
	await.Match(t, func() string { return fmt.Sprint("opened again: ", c.opened.Load() > 1) }, "true")
	a.await(status, tasksOn(a, 1))
}

func TestWorkerWithoutBrokersStopsItsTasks(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for timeouts")
	}
	c := newCluster(t)
	a := c.start("session.timeout.ms=1000", "task.shutdown.graceful.timeout.ms=500")
	a.want("PUT /connectors/n/config "+numbersConfig(1), `^201`)
	c.awaitCount("open tasks", c.open.Load, 1)
	c.broker.Kill()
	c.awaitCount("open tasks", c.open.Load, 0)
	a.await(status, `(UNASSIGNED.*){2}`)
	c.broker.Restart()
	a.await(status, tasksOn(a, 1))
}

func TestTasksWaitForTheirWorker(t *testing.T) {
	c := newCluster(t)
	leader, other := c.start("scheduled.rebalance.max.delay.ms=600000"), c.start()
	leader.want("PUT /connectors/n/config "+numbersConfig(2), `^201`)
	leader.await(status, tasksOn(other, 1))
	other.stop()
	// The port may be another test's by now, so the leader must not ask there.
	leader.await("/gregor/status?forward=false", `UNASSIGNED[^}]*its worker to return`)
	c.start("rest.advertised.port=" + strings.TrimPrefix(other.id(), "127.0.0.1:"))
	leader.await(status, tasksOn(other, 1))
}

func TestOverwrittenStatusIsRestored(t *testing.T) {
	c := newCluster(t)
	a := c.start()
	a.want("PUT /connectors/n/config "+numbersConfig(1), `^201`)
	a.await(status, tasksOn(a, 1))
	late := &kgo.Record{Topic: "connect-status", Key: []byte("status-task-n-0"), Value: []byte(`{"state":"FAILED","worker_id":"former","generation":0}`)}
	if err := c.client.ProduceSync(t.Context(), late).FirstErr(); err != nil {
		t.Fatal(err)
	}
	topic := func() string { return strings.Join(c.records("connect-status"), ";") + ";" }
	await.Match(t, topic, `former.*status-task-n-0 {"state":"RUNNING"`)
	a.want("DELETE /connectors/n", `^204$`)
	await.Match(t, topic, `status-task-n-0 ;`)
}

func TestSecondWorkerWithOneAddressStandsBy(t *testing.T) {
	c := newCluster(t)
	first := c.start()
	first.want("PUT /connectors/n/config "+numbersConfig(2), `^201`)
	second := c.launch(c.config("rest.advertised.port=" + strings.TrimPrefix(first.id(), "127.0.0.1:")))
	second.await("/health", `^500 .*advertises `+first.id())
	second.want("DELETE /connectors/n", `^409 .*rest.advertised.host.name`)
	first.stop()
	c.awaitCount("open tasks", c.open.Load, 2)
}

func TestUnknownClassFailsAlone(t *testing.T) {
	c := newCluster(t)
	first := c.start()
	first.want("PUT /connectors/n/config "+numbersConfig(1), `^201`)
	first.await(status, tasksOn(first, 1))
	first.stop()
	without := c.config()
	without.Plugins = nil
	second := c.launch(without)
	second.await(status, `(FAILED[^}]*Numbers.*){2}"type":"unknown"`)
	second.want("DELETE /connectors/n", `^204$`)
}

func TestConcurrentChanges(t *testing.T) {
	c := newCluster(t)
	workers := []api{c.start("inter.worker.key.ttl.ms=1000"), c.start()}
	var clients sync.WaitGroup
	for i := range 6 {
		clients.Go(func() {
			path := fmt.Sprint("/connectors/c", i)
			for step, request := range []string{"PUT %s/config " + numbersConfig(3), "DELETE %s", "PUT %s/config " + numbersConfig(1),
				"PUT %s/stop", "PUT %s/resume", "PUT %s/config " + numbersConfig(2)} {
				workers[(i+step)%2].want(fmt.Sprintf(request, path), `^20`)
			}
		})
	}
	clients.Wait()
	for _, a := range workers {
		workers[0].await("/connectors?expand=status", tasksOn(a, 6))
	}
	c.awaitCount("open tasks", c.open.Load, 12)
	await.Match(t, func() string { return strings.Join(c.records("connect-configs"), " ") }, `(session-key.*){2}`)
}
