//go:build interop

// SPDX-License-Identifier: Apache-2.0

package everyday

import (
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/guidecluster"
	"gregor/internal/testing/process"
)

// This file has the jobs on brokers and on the places of partitions. A job that stops a node starts it again.

// nodeSetting returns the value that is in force in a node's file, which is the last one.
func (o *operator) nodeSetting(id int, name string) string {
	file := string(assert.Must(os.ReadFile(o.cluster.NodeFile(id, "server.properties"))))
	found := regexp.MustCompile("(?m)^"+regexp.QuoteMeta(name)+"=(.*)$").FindAllStringSubmatch(file, -1)
	return found[len(found)-1][1]
}

// metric returns the value of a series in Prometheus's text format, or -1 if the series is missing.
func metric(text, series string) float64 {
	found := regexp.MustCompile("(?m)^" + regexp.QuoteMeta(series) + ` (\S+)$`).FindStringSubmatch(text)
	if found == nil {
		return -1
	}
	return assert.Must(strconv.ParseFloat(found[1], 64))
}

// systemctl stands for a command of the guide on the machine of node 3, because the nodes have no systemd.
func (o *operator) systemctl(verb string) {
	o.find("systemctl " + verb + " gregor")
	if verb != "start" {
		o.stopThird()
	}
	if verb != "stop" {
		o.cluster.StartNode(3)
	}
}

func (o *operator) stopThird() { assert.NoError(o.t, o.cluster.Node(3).Stop(await.Limit)) }

// wantInSync waits until these brokers are the ones in sync for all partitions that have three replicas.
func (o *operator) wantInSync(brokers ...int) {
	o.t.Helper()
	eventually(o.t, 300*time.Millisecond, func() error {
		for topic, partitions := range o.topics() {
			for i, p := range partitions {
				if len(p.Replicas) == guidecluster.Nodes && !slices.Equal(p.InSync, brokers) {
					return fmt.Errorf("%s-%d has the replicas %v in sync, want %v", topic, i, p.InSync, brokers)
				}
			}
		}
		return nil
	})
}

// wantReplicas waits until every partition of a topic is on exactly these brokers, and in sync on all of them.
func (o *operator) wantReplicas(topic string, brokers ...int) {
	o.t.Helper()
	eventually(o.t, 300*time.Millisecond, func() error {
		partitions := o.topics()[topic]
		differs := func(p partition) bool { return len(p.Replicas) != len(brokers) || !slices.Equal(p.InSync, brokers) }
		if len(partitions) == 0 || slices.ContainsFunc(partitions, differs) {
			return fmt.Errorf("%s has the partitions %+v, want them on the brokers %v", topic, partitions, brokers)
		}
		return nil
	})
}

// leaders returns how many partitions of the whole cluster each broker leads. Its first element is for broker 1.
func (o *operator) leaders() []int {
	counts := make([]int, guidecluster.Nodes)
	for _, p := range slices.Concat(slices.Collect(maps.Values(o.topics()))...) {
		if p.Leader > 0 {
			counts[p.Leader-1]++
		}
	}
	return counts
}

func (o *operator) wantBalancedLeaders() {
	o.t.Helper()
	eventually(o.t, 300*time.Millisecond, func() error {
		if counts := o.leaders(); slices.Max(counts)-slices.Min(counts) > 1 {
			return fmt.Errorf("the brokers lead %v partitions, want even shares", counts)
		}
		return nil
	})
}

func checkHealth(o *operator) {
	o.wantInSync(1, 2, 3)
	o.watch("--check", "every replica is in sync")
	o.watch("doctor").omits("^problem")

	o.stopThird()
	o.wantInSync(1, 2)
	o.refused("--check").prints(row(`3 \S+ zone-c down`), "under-replicated")
	o.try(o.find("doctor")).prints(`^(warning|problem) .*(?i:broker 3)`)

	o.cluster.StartNode(3)
	o.wantInSync(1, 2, 3)
	o.watch("--check", "every replica is in sync")
}

func balanceLeaders(o *operator) {
	orders := o.name("orders")
	o.createOn(orders, slices.Repeat([][]int{{1, 2, 3}}, 9)...)
	before := o.leaders()

	o.run("--leaders")
	assert.Equal(o.t, "the leaders after the plan", o.leaders(), before)
	o.run("--leaders --execute")
	o.wantBalancedLeaders()
	o.wantReplicas(orders, 1, 2, 3)
}

func setQuota(o *operator) {
	orders, alice := o.name("orders"), o.name("alice")
	o.createOn(orders, []int{1})
	o.tell("add_writer", alice, "alice's password", orders)
	// A quiet client may send ten seconds' worth of its quota at once. A loaded machine gets several attempts.
	isThrottled := func() bool {
		sent := o.tryToProduce(orders, sized(26, 512<<10), settings{"sasl.username": alice, "sasl.password": "alice's password"})
		assert.Equal(o.t, "the errors", sent.Errors, []string{})
		return sent.Throttled
	}

	o.run("set --user alice")
	o.watch("quota list", alice+".*producer_byte_rate")
	awaitEqual(o.t, "the producer is throttled", isThrottled, true)

	o.run("quota remove")
	awaitEqual(o.t, "the producer is throttled", isThrottled, false)
}

func changeAddress(o *operator) {
	orders := o.name("orders")
	o.createOn(orders, []int{3, 1, 2})
	o.commit(o.name("billing"), orders, 0)
	o.startConsumer("reader", o.name("billing"), orders, nil)

	oldAddress := o.brokers()[3]
	host, _, _ := net.SplitHostPort(oldAddress)
	_, port, _ := net.SplitHostPort(assert.Must(freeport.Addr()))
	newAddress := net.JoinHostPort(host, port)
	move := func(from, to string) {
		for _, name := range []string{"listeners", "advertised.listeners"} {
			o.cluster.Configure(3, name+"="+strings.Replace(o.nodeSetting(3, name), from, to, 1))
		}
		o.systemctl("restart")
		o.watch("cluster show", row("3 %s", to))
		awaitEqual(o.t, "the address of broker 3", func() string { return o.brokers()[3] }, to)
		o.wantInSync(1, 2, 3)
	}
	move(oldAddress, newAddress)

	// The consumer has run since before the change, and must get these records from the new address.
	o.tell("elect_preferred", orders)
	awaitEqual(o.t, "the leader", func() int { return o.topics()[orders][0].Leader }, 3)
	records := numbered("v", 10, 1)
	o.produce(orders, records)
	o.wantReceived("reader", records)

	move(newAddress, oldAddress) // The files of the other jobs have the old address.
}

// librdkafka cannot describe the quorum, so this job compares the command with the nodes' metrics.
func findController(o *operator) {
	var active []string
	for id := 1; id <= guidecluster.Nodes; id++ {
		scraped := o.try("curl -s http://" + o.nodeSetting(id, "gregor.http.listener") + "/metrics")
		if metric(scraped.output, "kafka_controller_kafkacontroller_activecontrollercount") == 1 {
			active = append(active, fmt.Sprint(id))
		}
	}
	assert.Equal(o.t, "the number of active controllers", len(active), 1)

	shown := []outcome{o.run("cluster show")}
	for _, address := range o.brokers() {
		shown = append(shown, o.run("cluster show", "show", "show --profile prod --brokers "+address))
	}
	for _, r := range shown {
		var marked []string
		for _, found := range regexp.MustCompile(`(?m)^ *(\d) .* controller `).FindAllStringSubmatch(r.output, -1) {
			marked = append(marked, found[1])
		}
		assert.Equal(o.t, "the controller by "+r.command, marked, active)
	}
}

func maintainBroker(o *operator) {
	third := func() int { return o.leaders()[2] }

	// Three brokers cannot do without one of them, and the failed attempt must leave no mark.
	o.refused("--drain 4 --execute", "4", "3").says("nothing was changed", "--leaders")
	assert.Equal(o.t, "the settings of broker 3", o.brokerSettings("3"), settings{})
	before := third()
	o.create(o.name("before"), 6, nil)
	awaitEqual(o.t, "broker 3 leads new partitions", func() bool { return third() > before }, true)

	o.run("--drain 3 --leaders").says("broker 3 leads no partition")
	o.create(o.name("during"), 6, nil)
	o.wantReplicas(o.name("during"), 1, 2, 3)
	awaitEqual(o.t, "the partitions that broker 3 leads", third, 0)
	o.watch("cluster status --check", row(`3 \S+ zone-c maintenance`))

	o.systemctl("stop")
	o.wantInSync(1, 2)
	records := numbered("v", 12, 6)
	o.produce(o.name("during"), records)

	o.systemctl("start")
	o.run("until ")
	o.wantInSync(1, 2, 3)
	assert.Equal(o.t, "the partitions that broker 3 leads after its start", third(), 0)

	o.run("--undrain")
	o.wantBalancedLeaders()
	awaitEqual(o.t, "the settings of broker 3", func() settings { return o.brokerSettings("3") }, settings{})
	o.wantRecords(o.name("during"), records)
}

func changeReplicas(o *operator) {
	orders := o.name("orders")
	early, late := numbered("early", 40, 4), numbered("late", 40, 4)
	o.createOn(orders, []int{1}, []int{2}, []int{3}, []int{1})
	o.produce(orders, early)
	o.startConsumer("reader", o.name("billing"), orders, settings{"auto.offset.reset": "earliest"})
	before := o.topics()[orders]

	o.run("--replicas 3")
	assert.Equal(o.t, "the partitions after the plan", o.topics()[orders], before)
	o.run("--replicas 3 --execute").says("4 of 4 partitions moved")
	o.wantReplicas(orders, 1, 2, 3)
	o.produce(orders, late)
	o.wantReceived("reader", slices.Concat(early, late))

	o.run("--replicas 3 --execute", "3", "2")
	awaitEqual(o.t, "a partition has not two replicas", func() bool {
		return slices.ContainsFunc(o.topics()[orders], func(p partition) bool { return len(p.InSync) != 2 || len(p.Replicas) != 2 })
	}, false)
	o.wantRecords(orders, slices.Concat(early, late))
}

func moveTopic(o *operator) {
	clicks := o.name("clicks")
	o.createOn(clicks, []int{3, 2})
	o.produce(clicks, sized(96, 64<<10))
	records := o.read(clicks)

	// At this rate the move would take over an hour.
	slowMove := process.StartInTest(o.t, o.shell(o.t.Context(), "exec "+o.find("--to 1,2", "10MB", "1KiB")))
	o.watch("cluster status", row(`%s-0 [23],[23] [12],[12] .* of 6 MiB \(\d\d?%%\) 1 KiB/s`, clicks)).omits("(?i)network|cannot reach")
	assert.NoError(o.t, slowMove.Signal(os.Interrupt))
	assert.Equal(o.t, "the interrupted command fails", slowMove.Wait() != nil, true)

	o.run("--cancel")
	o.wantReplicas(clicks, 2, 3)
	o.wantSettings(clicks, settings{})

	o.run("--to 1,2").says("1 of 1 partitions moved")
	o.wantReplicas(clicks, 1, 2)
	assert.Equal(o.t, "the records after the move", o.read(clicks), records)
	o.wantSettings(clicks, settings{})
	for _, id := range []string{"1", "2", "3"} {
		awaitEqual(o.t, "the throttles of broker "+id, func() settings { return o.brokerSettings(id) }, settings{})
	}
}

func changeLogLevel(o *operator) {
	// A broker logs each login at the level debug. The producer logs in to both leaders.
	orders := o.name("orders")
	o.createOn(orders, []int{1, 2, 3}, []int{2, 3, 1})
	loggers := func() (ids []int) {
		lengths := []int{len(o.cluster.Log(1)), len(o.cluster.Log(2))}
		o.produce(orders, numbered("v", 2, 2))
		for i, length := range lengths {
			if strings.Contains(o.cluster.Log(i + 1)[length:], "logged in") {
				ids = append(ids, i+1)
			}
		}
		return ids
	}
	assert.Equal(o.t, "the brokers that log a login", loggers(), nil)

	o.run("level=debug")
	o.run("config show").prints(`gregor\.log\.level +(?i:debug)`)
	awaitEqual(o.t, "the brokers that log a login", loggers, []int{1})

	o.run("--unset")
	awaitEqual(o.t, "the brokers that log a login", loggers, nil)
}
