// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// This file has the faults of nodes that have once passed as healthy, or were blamed on a disk.

// refuseWrites stops a node without which a topic is below its min.insync.replicas.
func refuseWrites(p *production) (end func()) {
	p.run("topic create -c min.insync.replicas=3 strict")
	p.nodes[2].kill()
	return p.nodes[2].start
}

// useUpFiles lets a node use 70 % of its descriptors; at 75 % it would refuse clients. Idle connections make the difference
// enough for the probes.
func useUpFiles(node int) func(*production) func() {
	return func(p *production) func() {
		const connections = 800
		for range connections {
			client := p.client(kgo.SeedBrokers(p.nodes[node-1].addr()), kgo.ConnIdleTimeout(10*time.Minute), kgo.DisableClientMetrics(),
				kgo.MetadataMaxAge(time.Hour))
			p.t.Cleanup(client.Close)
			assert.Must(kmsg.NewPtrListGroupsRequest().RequestWith(p.t.Context(), client.SeedBrokers()[0]))
		}

		pid := p.nodes[node-1].server.Pid()
		open := len(assert.Must(os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))))
		var before unix.Rlimit
		assert.NoError(p.t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &before))
		assert.NoError(p.t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: uint64(open * 10 / 7), Max: before.Max}, nil))
		return func() { assert.NoError(p.t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &before, nil)) }
	}
}

// moveToLostBroker begins a reassignment to node 3, which has died. Unregistering the node would cancel it.
func moveToLostBroker(p *production) (end func()) {
	client := p.client(kgo.SeedBrokers(p.nodes[0].addr()))
	defer client.Close()
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: "moved", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}},
	}
	create := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}, TimeoutMillis: 30_000}
	assert.Equal(p.t, "error code of the creation", assert.Must(create.RequestWith(p.t.Context(), client)).Topics[0].ErrorCode, 0)
	p.nodes[2].kill()

	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("moved", 0, []int32{1, 3})
	assert.NoError(p.t, await.Success(reactionTime, func() error {
		ctx, cancel := context.WithTimeout(p.t.Context(), steadyTime)
		defer cancel()
		results, err := kadm.NewClient(client).AlterPartitionAssignments(ctx, move)
		if err != nil {
			return err
		}
		return results.Error()
	}))
	return p.nodes[2].start
}

// useJumboFrames lets a TLS handshake pass while larger packets do not, as on a path with a smaller MTU than its ends.
func useJumboFrames(p *production) {
	for _, n := range p.nodes {
		p.lab.ip("link", "set", p.lab.port(n.id), "mtu", "9000")
		p.lab.runIn(n.id, "ip", "link", "set", "eth0", "mtu", "9000")
	}
}

// dropLargePackets loses what a node sends to other brokers in packets of more than 4,000 bytes, and writes large records.
func dropLargePackets(node int) func(*production) func() {
	return func(p *production) func() {
		for _, n := range p.nodes {
			p.lab.runIn(n.id, "iptables", "-w", "-A", "INPUT", "-s", p.lab.addr(node), "!", "-i", "lo", "-p", "tcp", "--sport", brokersPort,
				"-m", "length", "--length", "4001:65535", "-j", "DROP")
		}

		producer, large := p.probes.lastingClient(), []byte(strings.Repeat("x", 20_000))
		for partition := range int32(len(p.nodes)) {
			producer.Produce(p.t.Context(), &kgo.Record{Topic: ordersTopic, Partition: partition, Value: large}, nil)
		}
		return p.lab.removeFaults
	}
}

func loseMajority(p *production) (end func()) {
	p.nodes[1].kill()
	p.nodes[2].kill()
	return func() {
		p.nodes[1].start()
		p.nodes[2].start()
	}
}

// starve lets a node run for a tenth of the time. Signals do what a CPU quota would, and need no control group.
func starve(node int) func(*production) func() {
	return func(p *production) func() {
		process := p.nodes[node-1].server.Process
		return repeat(p.t, 95*time.Millisecond, func(context.Context) {
			_ = process.Signal(syscall.SIGSTOP) // The test notices if the node has ended.
			time.Sleep(855 * time.Millisecond)
			_ = process.Signal(syscall.SIGCONT)
		})
	}
}

func limitSeries(p *production) { p.settings = append(p.settings, "gregor.metrics.partition.limit=30") }

// abandonGroups checks before the end that the running group still has its lag in the metrics.
func abandonGroups(p *production) (end func()) {
	client := p.client()
	defer client.Close()
	var offsets kadm.Offsets
	for partition := range int32(len(p.nodes)) {
		offsets.AddOffset(ordersTopic, partition, 0, -1)
	}
	for i := range 90 {
		assert.NoError(p.t, kadm.NewClient(client).CommitAllOffsets(p.t.Context(), fmt.Sprint("abandoned-", i), offsets))
	}

	return func() {
		var all string
		for _, n := range p.nodes {
			all += string(assert.Must(p.call(p.t.Context(), http.MethodGet, n.url(metricsPort)+"/metrics", "")))
		}
		if strings.Count(all, "\ngregor_metrics_groups_left_out 0\n") > 0 {
			p.t.Error("a node has left out no group, so the limit was not reached")
		}
		if !strings.Contains(all, `kafka_consumergroup_lag_sum{consumergroup="app-billing"`) {
			p.t.Error("the metrics lack the lag of the running group")
		}
	}
}
