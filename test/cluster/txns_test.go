// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/process"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/load"
)

// txnScenarioRun is one run of a scenario with transactional clients.
type txnScenarioRun struct {
	*testing.T
	*cluster
	load   *load.Txns
	random *rand.Rand
}

// progress waits until transactions have been committed for a while.
func (o *txnScenarioRun) progress() {
	o.Helper()
	awaitCommits(o.T, o.load)
}

// awaitCommits waits for five more transactions. franz-go keeps asking a coordinator whose process is paused, so a
// program can stand still for 35 s until it gives up, and each of its own faults delays its group by up to 10 s more.
func awaitCommits(t *testing.T, w *load.Txns) {
	t.Helper()
	awaitMore(t, 5, 3*time.Minute, w.Committed)
}

// coordinator returns the node that coordinates a transactional id of the load.
func (o *txnScenarioRun) coordinator(id string) *node {
	o.Helper()
	client := o.client()
	defer client.Close()
	found := kadm.NewClient(client).FindTxnCoordinators(o.Context(), id)
	if err := found[id].Err; err != nil {
		o.Fatal(err)
	}
	return o.nodes[found[id].NodeID-1]
}

// leader returns the node that leads the first partition of a topic.
func (o *txnScenarioRun) leader(topic string) *node {
	o.Helper()
	if at := o.describe(o.T, topic, 0).Leader; at > 0 {
		return o.nodes[at-1]
	}
	return o.nodes[o.random.IntN(3)]
}

var txnScenarios = []struct {
	name string
	do   func(o *txnScenarioRun)
}{
	{"Killed", func(o *txnScenarioRun) { // the coordinator, then a leader, then all
		for _, n := range []func() *node{func() *node { return o.coordinator("first-0") }, func() *node { return o.leader("mid") }} {
			gone := n()
			gone.kill()
			o.progress() // with two of three
			gone.start()
			o.awaitBrokers(3)
		}
		for _, n := range o.nodes {
			n.kill()
		}
		for _, n := range o.nodes {
			n.start()
		}
	}},
	{"StoppedAndCut", func(o *txnScenarioRun) { // a coordinator that continues late, and one that receives nothing
		n := o.coordinator("second-100")
		n.pause()
		time.Sleep(sessionExpiry)
		o.progress()
		n.resume()
		o.awaitBrokers(3)
		n = o.coordinator("first-1")
		for _, other := range o.nodes {
			if other != n {
				o.lab.dropFrom(n.id, o.lab.addr(other.id))
			}
		}
		time.Sleep(sessionExpiry)
		o.lab.removeFaults()
	}},
}

// TestTransactionScenarios: programs that consume, transform and produce in transactions over two
// stages produce the output of each input exactly once, and a read_committed consumer never sees
// anything else.
// Method: real processes, and the clients and checks of the simulation: programs that abort, crash,
// are fenced by their next instance, and exceed the transaction timeout.
func TestTransactionScenarios(t *testing.T) {
	t.Parallel()
	for _, o := range txnScenarios {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			for i := range rounds(t) {
				t.Run(strconv.Itoa(i), func(t *testing.T) { runTxnScenario(t, o.do) })
			}
		})
	}
}

func runTxnScenario(t *testing.T, do func(o *txnScenarioRun)) {
	seed := seeds.Fresh(t)
	c := newCluster(t, 3)
	process.SetUp(t, c.start)
	w, err := load.StartTxns(load.TxnConfig{
		Options: c.options, Seed: seed, Partitions: 3, Replicas: 3, MinISR: 2,
		Transformers: 2, Pause: 10 * time.Millisecond, Timeout: 5 * time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := false
	defer func() {
		if !ended { // the test gave up
			w.Abandon()
		}
	}()
	o := &txnScenarioRun{T: t, cluster: c, load: w, random: rand.New(rand.NewPCG(seed, 0))}
	c.awaitBrokers(3)
	o.progress()
	do(o)
	c.awaitBrokers(3)
	o.progress()
	w.Finish()
	ended = true
	for _, x := range w.Wrong() {
		t.Error(x)
	}
	t.Log(w)
}
