// SPDX-License-Identifier: Apache-2.0

//go:build cluster && years && linux && amd64

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/drawn"
)

// event may last for days, and leaves a healthy cluster behind. The variable RUN selects events by a pattern for their names.
type event struct {
	name   string
	happen func(*years)
}

// nodeEvents restart nodes or change the size of the cluster's work.
var nodeEvents = []event{
	{"Restart", (*years).restartNode},
	{"NewDisk", (*years).replaceDisk},
	{"NewPartitions", (*years).addPartitions},
	{"MonthOff", (*years).switchOffForMonth},
	{"ClockStartsAhead", func(y *years) { y.setClockWrong(clockAhead, y.restart) }},
	{"ClockStartsBehind", func(y *years) { y.setClockWrong(clockBehind, y.restart) }},
}

// gentleEvents leave the nodes running.
var gentleEvents = []event{
	{"SinkStops", (*years).stopSink},
	{"ConsumersStop", (*years).stopConsumers},
	{"Holiday", (*years).takeHoliday},
	{"ClockStepsAhead", func(y *years) { y.setClockWrong(clockAhead, func(*node) {}) }},
	{"ClockStepsBehind", func(y *years) { y.setClockWrong(clockBehind, func(*node) {}) }},
}

func (y *years) drawNode() *node { return y.nodes[y.random.IntN(len(y.nodes))] }

// upgrade takes a day for each node. The drawn settings come with the new program, because a release's faults cannot be repaired.
func (y *years) upgrade() {
	settings := drawn.New(y.seed, drawn.Options{KeepExpiry: true, Fixed: y.settings}).Properties()
	y.note("the upgrade begins, with the settings %v", settings)
	for _, i := range y.random.Perm(len(y.nodes)) {
		n := y.nodes[i]
		n.program, n.settings = gregor, append(n.settings, settings...)
		y.restart(n)
		y.pass(1)
	}

	y.need("the feature levels are raised", func(ctx context.Context) error {
		output, err := exec.CommandContext(ctx, gregor, "kafka-features", "--bootstrap-server", y.nodes[0].addr(),
			"--command-config", y.path("admin.properties"), "upgrade", "--release-version", "4.4").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, output)
		}
		return nil
	})
}

func (y *years) restart(n *node) {
	n.stop()
	n.start()
	y.awaitReturn()
}

// awaitReturn is the operator's check after a start. It also gives the nodes their partitions back, which some drawn settings do not.
func (y *years) awaitReturn() {
	y.awaitReplicas()
	y.operate("cluster status --check")
	y.reach("the preferred leaders are elected", func(ctx context.Context) error {
		_, err := y.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
		return err
	})
}

func (y *years) restartNode() {
	n := y.drawNode()
	y.note("node %d is killed and restarted", n.id)
	n.kill()
	n.start()
	y.awaitReturn()
}

func (y *years) killAll() {
	y.note("all nodes are killed and restarted")
	for _, n := range y.nodes {
		n.kill()
	}
	for _, n := range y.nodes {
		n.start()
	}
	y.awaitReturn()
}

func (y *years) replaceDisk() {
	n := y.drawNode()
	y.note("node %d gets an empty disk", n.id)
	n.kill()
	for _, dir := range n.storedDirs() {
		assert.NoError(y.t, os.RemoveAll(dir))
	}
	y.awaitReplicas()

	n.start()
	y.awaitReplicas()
	y.operate(fmt.Sprint("cluster replace-controller ", n.id))
	y.awaitReturn()
}

// storedDirs returns the log directory, and the metadata directory that one node has.
func (n *node) storedDirs() []string { return []string{n.data, filepath.Join(n.dir, "metadata")} }

func (y *years) switchOffForMonth() {
	n := y.drawNode()
	y.note("node %d is off for a month", n.id)
	n.stop()
	y.awaitReplicas()
	y.hurry(daysPerMonth)

	y.note("node %d is back", n.id)
	y.returnedOn = y.today
	n.start()
	y.awaitReturn()
}

func (y *years) addPartitions() {
	y.note("partitions are added")
	for _, topic := range []string{ordersTopic, archiveTopic, jobsTopic} {
		a := y.accounts[topic]
		a.partitions = append(a.partitions, nil)
		assert.NoError(y.t, assert.Must(y.admin.UpdatePartitions(y.t.Context(), len(a.partitions), topic)).Error())
	}
	y.awaitBrokers(len(y.nodes))
	y.producer.Close() // The producer would refuse the new partitions until it refreshes its metadata.
	y.producer = y.appClient()
}

const (
	clockAhead, clockBehind = 1, -1
	// The errors of clocks are in days. The smallest is above the default retention of records and offsets.
	smallestClockError, largestClockError = 10, 40
)

// wrongClock is a time in which one node had a wrong clock.
type wrongClock struct {
	from, until time.Time
	error       time.Duration
}

// setClockWrong calls afterStep when it has set the clock wrong, but not when it corrects the clock.
func (y *years) setClockWrong(direction int, afterStep func(*node)) {
	n, days := y.drawNode(), 4+y.random.IntN(3)
	wrongBy := time.Duration(direction*(smallestClockError+y.random.IntN(largestClockError-smallestClockError+1))) * oneDay
	y.note("the clock of node %d is wrong by %+d days, for %d days", n.id, wrongBy/oneDay, days)
	y.wrongClocks = append(y.wrongClocks, wrongClock{wallTime(), wallTime().Add(time.Duration(days) * oneDay), wrongBy})
	y.clock.SetError(n.id, wrongBy)
	afterStep(n)
	y.pass(days)
	y.reach("gregor doctor names the wrong clock", func(context.Context) error {
		output, err := y.command("doctor").Output()
		if err == nil || !bytes.Contains(output, []byte("clocks_differ")) {
			return fmt.Errorf("got %s, want the problem clocks_differ", output)
		}
		return nil
	})

	y.note("the clock of node %d is corrected", n.id)
	y.clock.SetError(n.id, 0)
}

// stopSink lasts longer than the retention of offsets, and shorter than the retention of the sink's topic.
func (y *years) stopSink() {
	days := 12 + y.random.IntN(8)
	y.note("the sink is stopped for %d days", days)
	y.callService("the sink is stopped", connectPort, http.MethodPut, "/connectors/copy/stop", "")
	y.sinkIsStopped = true
	y.pass(days)

	y.callService("the sink is resumed", connectPort, http.MethodPut, "/connectors/copy/resume", "")
	y.sinkIsStopped = false
}

// takeHoliday lets all applications run without records until their producers and transactional ids have
// expired.
func (y *years) takeHoliday() {
	days := 10 + y.random.IntN(5)
	y.note("nothing is written for %d days", days)
	y.onHoliday = true
	y.pass(days)
	y.onHoliday = false
}

// stopConsumers stops Streams and the groups for a night, after their topics have been quiet
// for longer than the retention of offsets.
func (y *years) stopConsumers() {
	y.hurry(daysPerMonth - y.today) // Only the records of the monthly jobs stay long enough to be repeated.
	y.takeHoliday()
	y.note("the consumers and Streams are stopped for a night")
	for _, stop := range y.consumers {
		stop()
	}
	y.consumers = nil
	y.pass(1)
	y.startConsumers()
}
